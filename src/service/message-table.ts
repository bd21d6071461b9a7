/** Reads what a class declares about its messages: which there are, who may send them, and which exclude each other. Needs no turn. */
import type { MaceKenError } from "../base/error.ts";
import { type OptionTypes, validateOptions } from "../base/options.ts";
import type { MessageEntry, ServiceClass } from "./messages.ts";
import { refusedOrigin, unknownMethod, unknownService } from "./refusal-texts.ts";
import { classOfService } from "./service-class.ts";
import type { Sender } from "./turn-context.ts";

const plainEntry: MessageEntry = {};

/**
 * Only own entries of the `messages` table count, and only when the service has such a method: `constructor` and
 * `__proto__` cannot be called.
 */
export function entryOf(type: ServiceClass, method: string): MessageEntry | undefined {
  const table = type.messages;
  if (table === undefined || !Object.hasOwn(table, method)) return undefined;
  const entry = table[method];
  if (entry === undefined || typeof (type.prototype as Record<string, unknown>)[method] !== "function")
    return undefined;
  return entry === true ? plainEntry : entry;
}

/** Who asks for which message. */
export interface Addressed {
  readonly service: string;
  readonly method: string;
  readonly sender: Sender;
  /** `hasSession` stands in for the key on a standby, which keeps no answers. */
  readonly origin?: { readonly kind: string; readonly key?: string | null; readonly hasSession?: boolean };
}

/** The entry of the message that somebody asks for. Throws MaceKenError if there is none for this sender. */
export function requireMessageEntry(request: Addressed, service: object | undefined): MessageEntry {
  if (service === undefined) throw unknownService(request);
  return requireEntry(request, classOfService(service));
}

/** Like `requireMessageEntry`, by class, for a service that need not exist. */
export function requireEntry(request: Addressed, type: ServiceClass): MessageEntry {
  const entry = entryOf(type, request.method);
  if (entry === undefined) throw unknownMethod(request);
  const refusal = originRefusal(entry, request);
  if (refusal !== undefined) throw refusal;
  return entry;
}

/** Returns MK_ORIGIN_REFUSED if the entry's `from` does not admit the sender. */
export function originRefusal(entry: MessageEntry, request: Addressed): MaceKenError | undefined {
  const from = entry.from ?? "any";
  if (from === "any") return undefined;
  const { kind } = request.sender;
  const isPeer = kind === "node" || kind === "self";
  const isAdmitted = from === "program" ? isFromProgram(request) : (from === "peers") === isPeer;
  if (isAdmitted) return undefined;
  const rule =
    from === "program" ? "accepts only the node's own program" : `does not accept callers of the kind "${kind}"`;
  return refusedOrigin(request, rule);
}

/** The `sessionKey` of a client over HTTP, whose ID is printable. */
const remoteSessionKey = /^s [!-~]/;
/** The sessions of `system.client` and of simulated clients begin with this character, so that they count as the program. */
export const programSessionPrefix = "\x01";

/**
 * A sender of the kind "client" is either the program or a session over HTTP. The session tells them apart, because every
 * release stores it with a waiting request, and forwards it to other parts and to a process that takes over.
 */
function isFromProgram({ sender, origin }: Addressed): boolean {
  if (sender.kind !== "client" || origin === undefined) return false;
  // An operator retries a dead letter, which was admitted when it arrived.
  if (origin.kind === "local") return true;
  return origin.kind === "external" && origin.hasSession !== true && !remoteSessionKey.test(origin.key ?? "");
}

/** Whether the message belongs to the class's `exclusive` group. */
export function needsLock({ exclusive }: ServiceClass, method: string): boolean {
  if (exclusive === undefined || exclusive === true) return exclusive === true;
  const messages = "messages" in exclusive ? exclusive.messages : exclusive;
  return messages === true || messages.includes(method);
}

const entryTypes: OptionTypes<MessageEntry> = {
  args: "a list",
  // The schemas of ArkType are functions.
  answer: ["an object", "a function"],
  guard: "a function",
  otherwise: ["drop", "reject", "defer"],
  from: ["peers", "http", "program", "any"],
  failure: ["answer", "hold"],
  readOnly: "a boolean",
  creates: "a boolean",
};

/** The classes whose entries are valid. Each new key asks for its class. */
const validated = new WeakSet<ServiceClass>();

/** Errors: MK_SERVICE_INVALID for an invalid option in `messages`. */
export function validateEntries(type: ServiceClass): void {
  if (validated.has(type)) return;
  for (const [method, entry] of Object.entries(type.messages ?? {}))
    if (entry !== true) validateOptions(`the message ${type.name}.${method}`, entry, entryTypes, "MK_SERVICE_INVALID");
  validated.add(type);
}
