/**
 * Collects the rows that the running turn adds to histories. Values are copied at once, because the program may change
 * them afterwards. Only *open* keys get rows: the key that the input is for, and the callees of direct calls that write.
 * executor/history-recorder.ts opens the first, and stores the draft.
 */
import type { DurablePromise } from "../../async/durable-promise.ts";
import { isFrame, localsOf } from "../../async/suspended-calls.ts";
import { waitersAbove } from "../../async/wanted-outcomes.ts";
import { callsIn } from "../../base/error.ts";
import { type Outcome, Rejection } from "../../base/rejection.ts";
import { splitHandler } from "../../base/service-key.ts";
import { type Rollback, saverOf } from "../contract/field-rules.ts";
import {
  type EffectState,
  EventState,
  type Origin,
  type ReplyState,
  type RequestMessage,
} from "../state/node-state.ts";
import { lastNameOf } from "../state/service-table.ts";
import { callsAbove, SuspendedCall } from "../state/suspended-call.ts";
import { FieldSnapshot } from "./field-snapshot.ts";
import { type HistoryRow, type HistoryRowType, rowFlag, rowLayouts } from "./history-rows.ts";
import type { HistoryRules, Subject } from "./history-rules.ts";
import { type Copy, hiddenCopy, isHidden, Secrets } from "./history-secrets.ts";
import { BoundedCopy, errorInHistory, fieldsIn } from "./history-values.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { withoutFinalMark } from "../state/final-calls.ts";

/** What a draft needs of its turn. */
interface DraftedTurn {
  readonly now: number;
  readonly ownNode: string;
  readonly entered: { readonly currentName: string | undefined; readonly isUpgrading: boolean };
  readonly code: { readonly constructing: string | undefined };
  nextId(): number;
}

/** An effect, a call or a wait. */
export interface HistoryStep {
  readonly id: number;
  readonly name: string;
  /** The address of a call. */
  readonly to?: string;
  /** The number under which the message of a call was last sent, if it was sent again. */
  readonly lastCall?: number;
  /** When it began. */
  readonly at: number | undefined;
}

type Fields = readonly (string | number | undefined)[];

/** Hardly more rows fit into the entry of a turn, so further ones are not even copied. */
const maxRows = 500;
const maxNameLength = 1_024;

export function stepOfReply(reply: ReplyState): HistoryStep {
  const { what, at } = reply;
  // A call becomes final only after its row was written.
  const id = withoutFinalMark(reply.call);
  if (reply instanceof EventState) return { id, name: "event", at };
  if (what.startsWith("outside ")) return { id, name: what.slice("outside ".length), at };
  const { service: to, method: name } = splitHandler(what);
  return reply.firstTry === undefined ? { id, name, to, at } : { ...reply.firstTry, name, to, lastCall: id };
}

/** The number by which the sender knows a call; undefined if it has none. */
export function callNumberOf(origin: Origin): number | undefined {
  return origin.kind === "external" || origin.call === 0 ? undefined : withoutFinalMark(origin.call);
}

/** The rows of one key in one turn. */
export class KeyDraft {
  readonly name: string;
  /** All keys of a turn share them. */
  readonly secrets: Secrets;
  readonly rows: HistoryRow[] = [];
  /** The replies of its calls, and the one that its handler has returned. */
  readonly replies: ReplyState[] = [];
  readonly effects: EffectState[] = [];
  /** Those that a later input will settle. */
  readonly promises: DurablePromise[] = [];
  /** One for each service that has run under the key's name. The call of a key that has ended may reach its successor. */
  readonly snapshots: FieldSnapshot[] = [];
  /** The key did not exist before the turn. */
  isBirth = false;
  hidesChanges = false;
  /** Rows or changes are missing. */
  isCut = false;
  /** The name of the message that is the turn's input. */
  message: string | undefined;
  /** The ID of the last step that has got its result. */
  endedStep: number | undefined;
  readonly #rules: HistoryRules;

  constructor(name: string, rules: HistoryRules, secrets: Secrets) {
    this.name = name;
    this.secrets = secrets;
    this.#rules = rules;
  }

  member(name: string): Subject {
    return this.#rules.member(this.name, name);
  }

  /** `copy` makes the row's content. */
  add(type: HistoryRowType, fields: Fields, copy?: () => Copy, flags = 0): void {
    if (this.rows.length === maxRows) {
      this.isCut = true;
      return;
    }
    const row: HistoryRow = [rowLayouts[type].code | flags];
    for (const field of fields) {
      const isLong = typeof field === "string" && field.length > maxNameLength;
      if (isLong) row[0] |= rowFlag.cut;
      row.push(isLong ? field.slice(0, maxNameLength) : field);
    }
    this.rows.push(row);
    if (copy === undefined) return;
    const { value, isCut } = copy();
    if (isCut) row[0] |= rowFlag.cut;
    row.push(value);
  }

  /** Adds a row whose content is the text of an error, or a value of the node. */
  addPlain(type: HistoryRowType, fields: Fields, content: unknown, flags = 0): void {
    this.add(type, fields, () => new BoundedCopy(content, () => false), flags);
  }

  addOutcome(type: "answer" | "result", fields: Fields, outcome: Outcome<unknown>, subject: Subject): void {
    if (!outcome.ok) {
      const { error } = outcome;
      const code: unknown = error instanceof Rejection ? error.code : undefined;
      const hasCode = typeof code === "string" || typeof code === "number";
      this.addPlain(type, hasCode ? [...fields, code] : fields, errorInHistory(error), rowFlag.error);
    } else if (outcome.value === undefined && !isHidden(subject)) this.add(type, fields);
    else this.add(type, fields, () => this.secrets.copyValue(subject, outcome.value));
  }

  /** Adds a message or a timer. The first field is the name of its method. */
  addInput(type: "message" | "timer", fields: readonly [string, ...Fields], args: unknown, flags = 0): void {
    const subject = this.member(fields[0]);
    this.hidesChanges ||= isHidden(subject);
    this.add(type, fields, () => this.secrets.copyInput(subject, args), flags);
  }

  /** The turn continues a call of this method, whose secrets stay hidden. */
  continues(method: string, args: unknown): void {
    const subject = this.member(method);
    this.hidesChanges ||= isHidden(subject);
    this.secrets.searchInput(subject, args);
  }

  /** Looks for secrets in the variables of the functions that wait for the promise, and in the arguments of their handlers. */
  learnFromWaiters(promise: DurablePromise): void {
    this.secrets.learn(promise.secrets ?? []);
    let needsHandlers = false;
    for (const waiter of waitersAbove(promise)) {
      const locals = isFrame(waiter) ? localsOf(waiter) : {};
      for (const name of Object.keys(locals)) this.secrets.searchValue(this.member(name), locals[name]);
      // This walk ends at a function whose code is gone, and a handler may be above it.
      if (!(waiter instanceof SuspendedCall)) needsHandlers ||= waiter.passesTo === undefined;
      else needsHandlers ||= waiter.args !== undefined || isHidden(this.member(splitHandler(waiter.what).method));
    }
    if (needsHandlers)
      for (const { what, args } of callsAbove(promise)) this.continues(splitHandler(what).method, args);
  }

  /** Adds the changes, and masks the secrets in all rows. Call it once, when the turn's code has run. */
  finish(snapshots: readonly FieldSnapshot[]): void {
    for (const { path, value, isSecret } of snapshots.flatMap((snapshot) => snapshot.findChanges(this.hidesChanges))) {
      const copy = (): Copy =>
        this.hidesChanges && !isSecret ? hiddenCopy : this.secrets.copyValue(this.member(path), value, isSecret);
      this.add("change", [path], value === undefined ? undefined : copy);
    }
    for (const { names, values } of snapshots.map(({ service }) => fieldsIn(service)))
      this.secrets.learn(values.filter((_, at) => isHidden(this.member(names![at] as string))));
    for (const row of this.rows) this.secrets.mask(row);
    for (const effect of this.effects) {
      const secrets = this.secrets.findIn(effect.args);
      if (secrets.length > 0) touch(effect).secrets = secrets;
    }
    if (!this.secrets.isEmpty) this.#noteSecretsOfWaiters();
    const isCut = this.isCut || snapshots.some(({ isPartial }) => isPartial);
    if (this.rows.length > 0 && isCut) this.rows[0]![0] |= rowFlag.cut;
  }

  /** A variable may quote a secret whose own variable is no longer stored, so the next turn could not recognise it. */
  #noteSecretsOfWaiters(): void {
    const found = new Map<object, string[]>();
    const secretsOf = (frame: object): string[] =>
      found.getOrInsertComputed(frame, () =>
        Object.values(localsOf(frame)).flatMap((each) => this.secrets.findIn(each)),
      );
    for (const promise of this.promises) {
      const secrets = new Set([...waitersAbove(promise)].filter(isFrame).flatMap(secretsOf));
      if (secrets.size > 0) touch(promise).secrets = [...secrets];
    }
  }
}

export class HistoryDraft {
  readonly keys = new Map<string, KeyDraft>();
  /** The stored name of the service that the turn's input is for. */
  readonly receiver: string | undefined;
  /** The input is a batch of an effect that yields, and more will follow. */
  isBatch = false;
  readonly #turn: DraftedTurn;
  readonly #rules: HistoryRules;
  /** For each direct call so far, the function that takes back the rows from its beginning on. */
  readonly #rollbacks: Rollback[] = [];

  constructor(turn: DraftedTurn, rules: HistoryRules, receiver: string | undefined) {
    this.#turn = turn;
    this.#rules = rules;
    this.receiver = receiver;
  }

  /** Returns undefined if the key keeps no history. */
  open(name: string): KeyDraft | undefined {
    if (!this.keys.has(name) && this.#rules.keepsHistory(name)) {
      const [first] = this.keys.values();
      this.keys.set(name, new KeyDraft(name, this.#rules, first?.secrets ?? new Secrets()));
    }
    return this.keys.get(name);
  }

  /** The open key whose code runs. The code of an upgrade is not recorded. */
  get #current(): KeyDraft | undefined {
    const { entered } = this.#turn;
    return entered.isUpgrading ? undefined : this.keys.get(this.#currentName ?? "");
  }

  get #currentName(): string | undefined {
    const { entered, code } = this.#turn;
    return code.constructing ?? entered.currentName ?? this.receiver;
  }

  /** Call it before code of a key runs. */
  watch(service: object): void {
    const key = this.#turn.entered.isUpgrading ? undefined : this.keys.get(lastNameOf(service) ?? "");
    if (key === undefined || key.snapshots.some((snapshot) => snapshot.service === service)) return;
    key.snapshots.push(new FieldSnapshot(service, key.member("").hides));
  }

  // ---- messages

  noteMessage({ method, args, origin, sender, from }: RequestMessage): void {
    const key = this.#current!;
    key.message = method;
    const outsider = sender.kind === "node" ? sender.name : sender.kind;
    const source = sender.kind === "self" ? this.#sourceOf(from ?? sender.name) : outsider;
    const user = typeof sender.user === "string" ? sender.user : (sender.user as { id?: string } | undefined)?.id;
    key.addInput("message", [method, callNumberOf(origin), source, user], args);
  }

  /** A slash tells a service of this node from a peer. Of a message from another part, only the node is known. */
  #sourceOf(service: string | undefined): string {
    return service === undefined ? this.#turn.ownNode : `/${service}`;
  }

  /** A message is recorded when it runs, and not while it is deferred. */
  noteDeferral(): void {
    this.#current?.rows.shift();
  }

  /** Adds the name of its sender to a message of the node to itself, if the receiver's history will show it. */
  withSender(request: RequestMessage, from = this.receiver): RequestMessage {
    return from === undefined || !this.#rules.keepsHistory(request.service) ? request : { ...request, from };
  }

  /** `handler` is the stored name of the key, a dot, and the message. */
  noteAnswer(handler: string, origin: Origin, outcome: Outcome<unknown>): void {
    const { service, method } = splitHandler(handler);
    const key = this.keys.get(this.#rules.kinds.storedName(service));
    key?.addOutcome("answer", [method, callNumberOf(origin)], outcome, key.member(method));
  }

  /** The handler has returned this reply. It will answer the turn's message, and has to know which one that was. */
  noteForward(reply: ReplyState): void {
    this.noteWait(reply);
    const key = this.#current;
    if (key?.message !== undefined) touch(reply).handler = `${key.name}.${key.message}`;
    key?.replies.push(reply);
  }

  /** `error` is the text in the dead letter, whose stack is left out. */
  noteLetter(error: string): void {
    this.#current?.addPlain("dead", [], error.slice(0, error.length - callsIn(error).length));
  }

  // ---- steps

  /** Notes an effect or a call. */
  noteRequest(reply: ReplyState, args: readonly unknown[], effect?: EffectState): void {
    const key = this.#current;
    if (key === undefined) return;
    if (effect !== undefined) key.effects.push(effect);
    const { id, name, to: callee } = stepOfReply(reply);
    const to = callee === undefined || callee.includes("/") ? callee : `${this.#turn.ownNode}/${callee}`;
    const subject = this.#subjectOf(key, { name, to });
    const copy = (): Copy => key.secrets.copyArguments(subject, args);
    if (to === undefined) {
      key.add("effect", [id, name], copy);
      if (effect && key.secrets.isEmpty && !key.isCut && !isHidden(subject)) this.#rules.harmless.set(effect, key.name);
      return;
    }
    key.add("call", [id, name, to], copy);
    key.replies.push(reply);
  }

  /** The turn only sends the message of a held call again. That is another try of the same step, and gets no row. */
  noteResent(): void {
    const key = this.#current;
    if (key !== undefined) key.rows.length = 0;
  }

  /** Call it when something begins to wait for a reply. Effects and calls have their rows already. */
  noteWait(reply: ReplyState): void {
    if (reply instanceof EventState) this.#current?.addPlain("wait", [reply.call, "event"], []);
  }

  notePromise(promise: DurablePromise): void {
    this.#current?.promises.push(promise);
  }

  noteSleep(sleep: DurablePromise, id: number, delayMs: number): void {
    this.notePromise(sleep);
    this.#current?.addPlain("wait", [id, "sleep"], [delayMs]);
  }

  noteResult(step: HistoryStep, outcome: Outcome<unknown>): void {
    const key = this.#current;
    const { now } = this.#turn;
    const { id, name, at = now } = step;
    if (key === undefined) return;
    key.endedStep = id;
    key.addOutcome("result", [id, name, Math.round(now - at), step.lastCall], outcome, this.#subjectOf(key, step));
  }

  /** The turn ends an effect, because nobody waits for it any more. After a timeout, it has its result already. */
  noteAborted({ call: id, name, at }: EffectState, outcome: Outcome<unknown>): void {
    if (id !== this.#current?.endedStep) this.noteResult({ id, name, at }, outcome);
  }

  /** The turn's input is about this effect, whose error may quote its arguments. */
  noteEffect(key: KeyDraft, effect: EffectState): void {
    const { name, args, secrets = [] } = effect;
    key.secrets.learn(secrets);
    if (this.#rules.harmless.get(effect) !== key.name) key.secrets.searchInput(this.#subjectOf(key, { name }), args);
  }

  #subjectOf(key: KeyDraft, { name, to }: { readonly name: string; readonly to?: string | undefined }): Subject {
    return this.#rules.step(key.name, name, to, this.#turn.ownNode);
  }

  /** Runs a direct call that may write. If it throws, it has been rolled back, and so are its rows. */
  aroundDirectCall({ service, method, args }: RequestMessage, run: () => unknown): unknown {
    const caller = this.#current;
    const callee = this.open(service);
    const firstRollback = this.#rollbacks.length;
    for (const key of [caller, callee]) if (key !== undefined) this.#rollbacks.push(saveRows(key));
    const { ownNode, now } = this.#turn;
    const step = { id: this.#turn.nextId(), name: method, to: `${ownNode}/${service}`, at: now };
    const copy = (): Copy => caller!.secrets.copyArguments(this.#subjectOf(caller!, step), args);
    caller?.add("call", [step.id, method, step.to], copy, rowFlag.direct);
    callee?.addInput("message", [method, step.id, this.#sourceOf(this.#currentName), undefined], args, rowFlag.direct);
    try {
      const outcome = { ok: true, value: run() } as const;
      callee?.addOutcome("answer", [method, step.id], outcome, callee.member(method));
      caller?.addOutcome("result", [step.id, method, 0, undefined], outcome, this.#subjectOf(caller, step));
      return outcome.value;
    } catch (error) {
      while (this.#rollbacks.length > firstRollback) this.#rollbacks.pop()!();
      throw error;
    }
  }
}

const saveRows = saverOf<KeyDraft>({
  name: "fixed",
  isBirth: "fixed",
  message: "fixed",
  rows: "truncated",
  replies: "truncated",
  hidesChanges: "restored",
  isCut: "restored",
  endedStep: "restored",
  snapshots: "kept",
  secrets: "kept",
  effects: "truncated",
  promises: "truncated",
});
