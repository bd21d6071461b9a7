/** Which direct calls are allowed, and what their callers get to see of results and errors. None of it depends on which keys sleep, or on parts. */
import { abandon } from "../../base/abandon.ts";
import { MaceKenError, nameAndMessageOf, stackOf } from "../../base/error.ts";
import { Rejection } from "../../base/rejection.ts";
import { formatHandler, formatName } from "../../base/service-key.ts";
import { withoutCompilerNames } from "../../async/frame-paths.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { KindKey } from "../../service/kinds.ts";
import { entryOf, needsLock } from "../../service/message-table.ts";
import type { MessageEntry, ServiceClass } from "../../service/messages.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import { withTrueCause } from "../../turn/running/call-handler.ts";
import { directRefused } from "../../turn/current/turn-keys.ts";
import { DeferredState, ReplyState } from "../../turn/state/node-state.ts";
import { ownCopy } from "../../heap/own-copy.ts";
import { copyAnswer, copyOutcome, isSendable, publicError } from "../../turn/state/payload.ts";

/** The limits for one turn. `failures` counts only the calls that cannot be rolled back in place. `withReleased` includes the callees of failed calls. */
export const directLimits = { callees: 2_000, withReleased: 10_000, depth: 32, failures: 100 } as const;

const useRef = "Send the message with `ref` instead.";
const throwEarlier = "Let a message throw before it freezes an object, or deletes from a Map or Set of its caller.";

export function overLimit(what: string, limit: string): MaceKenError {
  return directRefused(what, limit, "Do the work in several turns, for example one for each page of a list.");
}

/** This limit strikes only when keys sleep, and also in a join, which cannot be divided into turns. */
export function tooMuchLoaded(what: string, maxBytes: number): MaceKenError {
  return directRefused(
    what,
    `a turn can load at most ${maxBytes} bytes of sleeping keys`,
    "Call fewer keys, or keep large values in keys of their own. The limit is a quarter of --awake-memory, up to 16 MiB.",
  );
}

/** `hasDiverged`: the turn calls other keys each time it runs, and so never comes to an end. */
export function tooManyReruns(what: string, hasDiverged: boolean): MaceKenError {
  const limit = `more than ${directLimits.failures} calls have failed in one turn, and could not be rolled back in place`;
  if (!hasDiverged) return directRefused(what, limit, throwEarlier);
  const why = `${limit}. The turn has called other keys in each of its runs. Its choice depends on Math.random(), the clock or a variable outside of the state`;
  return directRefused(what, why, "Choose with this.turn.random() or this.turn.choose(), which repeat their values.");
}

/** For a read whose key's `restarted()` may not be stored, and cannot be rolled back either. */
export function restartStays(what: string): MaceKenError {
  const why = "its `restarted()` enters a taken group of a unique list, and cannot be rolled back";
  return directRefused(what, why, "Give the key a free value with a message that writes.");
}

/** Errors: MK_DIRECT_REFUSED for code that cannot wait for a sleeper, or must depend on one key. */
export function requireHandler({ entered, code: { pureCode, hook }, runs }: ActiveTurn, what: string): void {
  const atStart = !runs.mayRunAgain || entered.isUpgrading ? "code that runs at a start or an upgrade" : undefined;
  const code = pureCode ?? hook ?? (entered.isConstructing ? "a constructor" : atStart);
  if (code !== undefined)
    throw directRefused(
      what,
      `${code} cannot call other keys`,
      "Call from a handler, a timer or an aspect's reaction.",
    );
}

/** Errors: MK_DIRECT_REFUSED unless both keys are always in the same part. */
export function requireSameOwner({ entered }: ActiveTurn, app: AppDefinition, callee: KindKey, what: string): void {
  if (app.parts === false) return;
  const name = entered.currentName;
  const caller = entered.currentPath(app.kinds);
  const isSameKind = (caller?.kind.owner ?? caller?.kind) === (callee.kind.owner ?? callee.kind);
  if (isSameKind && caller!.params[0] === callee.params[0]) return;
  const who = name === undefined ? "a named service" : `${formatName(name)}, which has another owner`;
  throw directRefused(
    what,
    `the caller is ${who}`,
    `${useRef} In an app without tenants, write app({ version, parts: false }).`,
  );
}

/** Errors: MK_DIRECT_REFUSED unless services may send the message, and its declaration never lets it wait. */
export function requireDirectEntry(type: ServiceClass, method: string, what: string): MessageEntry {
  const entry = entryOf(type, method);
  if (entry === undefined)
    throw directRefused(what, `${type.name} has no such message`, "Add the method to `static readonly messages`.");
  if (entry.from === "http" || entry.from === "program")
    throw directRefused(what, `the message has \`from: "${entry.from}"\``, "Remove `from`, or call another message.");
  if (entry.otherwise === "defer") throw directRefused(what, "its guard can defer it", useRef);
  if (needsLock(type, method)) throw directRefused(what, "it can wait for its `exclusive` group", useRef);
  return entry;
}

/** Errors: MK_DIRECT_REFUSED for a result that comes later; MK_VALUE_NOT_SENDABLE. */
export function copyResult(value: unknown, what: string): unknown {
  const isPromise = typeof (value as { readonly then?: unknown } | null | undefined)?.then === "function";
  if (isPromise) abandon(value as object);
  if (isPromise || value instanceof ReplyState || value instanceof DeferredState)
    throw directRefused(what, "it is async or returns a reply, so it can wait", useRef);
  return copyAnswer(value, what);
}

/** A refusal that is no bug of the caller. As a Rejection it causes no retry, and a form can show it. */
export function asRejection({ code, message, details }: MaceKenError): Rejection {
  return new Rejection(message, details === undefined ? { code } : { code, issues: details });
}

/** The error of a callee, as its caller would get it through a ref. A bug keeps the stack of the place where it was thrown. */
export function errorForCaller(thrown: unknown, what: string): Rejection | MaceKenError {
  const error = withTrueCause(withoutCompilerNames(thrown));
  const told = publicError(error);
  if (error instanceof Rejection || error instanceof MaceKenError) return copyError(told, what);
  const named = new MaceKenError("MK_HANDLER_FAILED", `${formatHandler(what)} threw ${nameAndMessageOf(error)}`);
  return withCallsOf(error, named);
}

/** The caller may change or store the error that it catches. */
export function copyError(error: Rejection | MaceKenError, what: string): Rejection | MaceKenError {
  const sent = withCallsOf(error, copyOutcome({ ok: false, error }, what).error!);
  const isOfSubclass = error instanceof Rejection && Object.getPrototypeOf(error) !== Rejection.prototype;
  return isOfSubclass ? withClassOf(error, sent) : sent;
}

/** A message carries no class, but a direct call can. Programs also test the properties that a message delivers, so those stay. */
function withClassOf(error: Rejection, sent: Rejection | MaceKenError): Rejection | MaceKenError {
  const copy = isSendable({ ...error }) ? ownCopy(error) : error;
  if (copy === error) return sent;
  Object.defineProperty(copy, "name", { value: sent.name, writable: true, configurable: true });
  return Object.defineProperties(copy, Object.getOwnPropertyDescriptors(sent));
}

function withCallsOf<E extends Error>(thrown: unknown, error: E): E {
  const calls = thrown instanceof Rejection ? undefined : /\n {4}at [^]*/.exec(stackOf(thrown) ?? "")?.[0];
  if (calls !== undefined) error.stack = nameAndMessageOf(error) + calls;
  return error;
}
