/**
 * The most important check of a simulation. The turns that have survived a run with faults are run again, in their
 * order, on nodes without faults, log, network or kernel, whose keys never sleep.
 *
 * Each turn must send the same messages and give the same answers, and in the end all heaps must be alike. Any
 * difference means that a turn was lost, doubled, reordered or half done (the invariants K1, K3, K4,
 * K9 and K10 of ARCHITECTURE.md).
 */
import { MaceKenError, messageOf } from "../../base/error.ts";
import type { Outcome } from "../../base/rejection.ts";
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import { HeapLoader } from "../../heap/heap-loader.ts";
import { HeapSnapshot } from "../../heap/images/heap-snapshot.ts";
import { Heap } from "../../heap/heap.ts";
import { acknowledgeSession, expireKeys, fingerprintOf, sessionKey } from "../../turn/state/request-keys.ts";
import { defaultLimits } from "../../kernel/contract/kernel-options.ts";
import { declareTables, labelsOfRoot, NodeState, ReplyState } from "../../turn/state/node-state.ts";
import type { AppDefinition } from "../../service/app.ts";
import { TurnExecutor } from "../../executor/executor.ts";
import { readPayload } from "../../turn/state/payload.ts";
import { messageInput, type TurnInput } from "../../turn/contract/turn-input.ts";
import { graphDifference } from "./graph-difference.ts";
import type { Member } from "../world/members.ts";
import { valuesOf } from "../world/message-copies.ts";
import { type Consumed, formatClientId } from "../machines/kernel-tap.ts";
import type { RecordedTurn } from "./turn-history.ts";
import { runTrapped } from "../time/turn-traps.ts";
import { callerOfCall, type EncodedCall } from "./simulated-client.ts";
import { setAside } from "../../turn/work/set-aside.ts";
import type { TurnResult } from "../../turn/contract/turn-result.ts";
import { askedName, tablesByKeyName } from "../world/keys-of-kinds.ts";
import { everySuspendedCall, wholeTables } from "../world/whole-state.ts";
import { renewVolatiles } from "../../heap/loading/make-volatiles.ts";

/** The arguments of a client's calls, as bytes. */
export type EncodedCalls = ReadonlyMap<string, readonly EncodedCall[]>;

/** The limit for the idempotency keys that expire in one turn. */
const keysPerTurn = 10_000;
const writer = new Writer(64 * 1024);

/** Returns the first difference between the two runs, or undefined. */
export function referenceDifference(
  turns: readonly RecordedTurn[],
  members: readonly Member[],
  calls: EncodedCalls,
  final: ReadonlyMap<string, NodeState>,
): string | undefined {
  const nodes = new Map(members.map((member) => [member.name, new ReferenceNode(member, calls)]));
  const sent = new Map<string, { readonly payloads: Uint8Array[]; next: number }>();
  const channel = (from: string, to: string): { readonly payloads: Uint8Array[]; next: number } =>
    sent.getOrInsert(`${from} ${to}`, { payloads: [], next: 0 });
  for (const turn of turns) {
    const { node, consumed, outputs, clock } = turn;
    const where = `turn ${clock.turnNumber} of ${node}`;
    if (turn.isPostponed === true) {
      const tried = nodes.get(node)!.run(turn);
      if (tried.kind === "waiting") continue;
      return `an input had to wait before ${where}, and did not when it was run again`;
    }
    if (consumed.kind === "message") {
      const waiting = channel(consumed.from, node);
      const due = waiting.payloads[waiting.next++];
      if (due === undefined)
        return `${where} consumed message ${waiting.next} of ${consumed.from}, which no turn has sent`;
      if (Buffer.compare(due, consumed.payload) !== 0)
        return `${where} consumed another message ${waiting.next} of ${consumed.from} than was sent`;
    }
    const result = nodes.get(node)!.run(turn);
    if (result.kind === "waiting") return `${where} had to wait when it was run again`;
    if (result.kind !== "committed")
      return `${where} failed when it was run again: ${result.kind === "failed" ? messageOf(result.error) : "it only read"}`;
    const again = result.outputs;
    if (again.messages.length !== outputs.messages.length)
      return `${where} sent ${outputs.messages.length} messages, and ${again.messages.length} when it was run again`;
    for (const [i, { node: to, payload }] of again.messages.entries()) {
      const first = outputs.messages[i]!;
      if (first.node !== to || Buffer.compare(first.payload, payload) !== 0)
        return `${where} sent another message to ${first.node} than when it was run again`;
      channel(node, to).payloads.push(payload);
    }
    const difference = graphDifference(answersOf(outputs.answers), answersOf(again.answers), `answers of ${where}`);
    if (difference !== undefined) return difference;
    if (outputs.effectKeys.join() !== again.effectKeys.join())
      return `${where} asked for other effects than when it was run again`;
  }
  for (const [name, state] of final) {
    const { state: reference } = nodes.get(name)!;
    const difference =
      state.sorted === undefined
        ? graphDifference(state, reference, name, tablesOf(state))
        : differenceWithSleepers(state, reference, name);
    if (difference !== undefined) return `the state is not that of a run without failures: ${difference}`;
  }
  return undefined;
}

/**
 * Compares a node whose keys may sleep on disk with the reference. Rows of lists and idempotency keys are left out,
 * because list-watch.ts and simulated-client.ts have checked them.
 */
function differenceWithSleepers(state: NodeState, reference: NodeState, name: string): string | undefined {
  const comparable = (each: NodeState): Record<string, unknown> => {
    const { services, local, deferred, sessions, ended, erasing } = each;
    const suspended = Array.from(everySuspendedCall(each), ({ what }) => what).sort();
    return { services, ...wholeTables(each), local, deferred, sessions, ended, erasing, suspended };
  };
  const whole = comparable(state);
  const { keyed, dead, holds, timers, calls, effects } = whole as ReturnType<typeof wholeTables>;
  const unordered = new Set([keyed, dead, holds, timers, calls, effects, ...tablesOf(state)]);
  return graphDifference(whole, comparable(reference), name, unordered);
}

/** Tables that are only read by key. Their order does not count: an undone delete may have moved an entry. */
function tablesOf(state: NodeState): ReadonlySet<object> {
  const { timers, calls, local, deferred, effects, keys, sessions, dead } = state;
  return new Set([timers, calls, local, deferred, effects, keys, sessions, dead, ...tablesByKeyName(state)]);
}

function answersOf(answers: RecordedTurn["outputs"]["answers"]): unknown {
  return answers.map(({ key, outcome }) => [key, outcome.ok, outcome.ok ? outcome.value : messageOf(outcome.error)]);
}

class ReferenceNode {
  readonly #name: string;
  readonly #app: AppDefinition;
  readonly #part: Member["part"];
  readonly #calls: EncodedCalls;
  #heap: Heap;
  #executor: TurnExecutor;
  #randoms: readonly number[] = [];
  #nextRandom = 0;
  /** The keys that have noticed the last restart or sleep. */
  readonly #awake = new WeakSet<object>();
  /**
   * The calls that must not run again, by key, each with the time of its answer, or Infinity while it has none. This
   * follows only what clients were told, so it does not share a mistake with the node's table of keys.
   */
  readonly #begun = new Map<string, number>();

  constructor({ name, app, part }: Member, calls: EncodedCalls) {
    this.#part = part;
    this.#name = name;
    this.#app = app;
    this.#calls = calls;
    [this.#heap, this.#executor] = this.#empty();
  }

  #empty(): [Heap, TurnExecutor] {
    const heap = new Heap(labelsOfRoot);
    const { maxDeferred, maxSuspended, maxDeadLetters, maxDeadLetterBytes, maxMessageBytes } = defaultLimits;
    const executor = new TurnExecutor(heap, this.#app, {
      nodeName: this.#name,
      part: this.#part,
      random: () => this.#random(),
      maxDeferred,
      maxSuspended,
      maxDeadLetters,
      maxDeadLetterBytes,
      maxMessageBytesTo: () => maxMessageBytes,
      outboxRoomBytes: () => Infinity,
      watch: undefined,
      awake: this.#awake,
      recordsHistories: true,
    });
    return [heap, executor];
  }

  get state(): NodeState {
    return this.#heap.root as NodeState;
  }

  /** A turn that asks for more random numbers than the first time is not deterministic. */
  #random(): number {
    const random = this.#randoms[this.#nextRandom++];
    if (random === undefined)
      throw new MaceKenError("MK_NONDETERMINISTIC", "a turn that was run again asked for more chance than before");
    return random;
  }

  run(turn: RecordedTurn): TurnResult {
    const result = this.#execute(turn);
    if (result.kind !== "committed") return result;
    const { consumed, clock } = turn;
    if (consumed.kind === "call" && !this.#mayReadAgain(consumed))
      this.#begun.set(sessionKey(consumed.client, consumed.number), Infinity);
    for (const { key, outcome } of result.outputs.answers)
      if (key !== null && this.#begun.get(key) === Infinity) this.#noteAnswer(key, outcome, clock.now);
    return result;
  }

  #mayReadAgain({ client, number }: Extract<Consumed, { kind: "call" }>): boolean {
    const { service, method } = this.#calls.get(client)![number - 1]!;
    return this.#executor.facts.onlyReads(service, method);
  }

  #noteAnswer(key: string, { error }: Outcome<unknown>, now: number): void {
    const told = error instanceof MaceKenError ? error : undefined;
    if (told?.certainlyDidNotRun === true) this.#begun.delete(key);
    else if (told?.code !== "MK_HELD_BACK") this.#begun.set(key, now);
  }

  #execute(turn: RecordedTurn): TurnResult {
    const { clock, consumed, randoms, wallMs, parked } = turn;
    this.#randoms = randoms;
    this.#nextRandom = 0;
    writer.reset();
    if (consumed.kind === "restart") this.#reload();
    const input =
      consumed.kind === "birth" || consumed.kind === "restart" ? undefined : this.#inputOf(consumed, clock.now);
    const random = (): number => this.#random();
    try {
      return runTrapped({ wallMs, random, cryptoSeed: random }, () => {
        if (input === undefined) return this.#firstTurn(turn);
        for (const name of turn.loaded) this.#restartKey(name);
        if (parked === undefined) return this.#executor.run(input, writer, clock, { mustRecord: true });
        return this.#executor.park(input, parked.outcome, writer, clock, parked.options);
      });
    } catch (error) {
      return { kind: "failed", error, outputs: turn.outputs };
    }
  }

  /** A key that has slept has new volatile fields, and runs `restarted()` when it is next used. */
  #restartKey(name: string): void {
    const { state } = this;
    const service = state.keyed!.get(name);
    if (service === undefined) return;
    this.#awake.delete(service);
    renewVolatiles(this.#heap, this.#executor.keyIndexes!.work.objectsOf(name, service));
  }

  #firstTurn({ consumed, clock }: RecordedTurn): TurnResult {
    const executor = this.#executor;
    let result: TurnResult;
    if (consumed.kind === "birth") {
      result = executor.birth(new NodeState(this.#app.version, consumed.incarnation), writer, clock);
      declareTables(this.#heap, this.state);
    } else
      result = executor.restart(writer, clock, {
        lost: [],
        unset: new Map(),
        resumed: [],
        bringUpToDate() {},
        adoptIncarnation() {},
      });
    executor.watchFromHere();
    return result;
  }

  /** Reloads the heap as a restart does, so that volatile fields are initialized again. */
  #reload(): void {
    const snapshot = new HeapSnapshot(this.#heap);
    const chunks: Uint8Array[] = [];
    while (!snapshot.done) chunks.push(snapshot.slice(1, Infinity).slice());
    snapshot.end();
    [this.#heap, this.#executor] = this.#empty();
    const loader = new HeapLoader(this.#heap);
    for (const chunk of chunks) loader.snapshotChunk(new Reader(chunk));
    const waiting: ReplyState[] = [];
    loader.finish((object) => {
      if (object instanceof ReplyState) waiting.push(object);
    });
    for (const reply of waiting) this.#executor.replies.loaded(reply);
    declareTables(this.#heap, this.state);
    this.#executor.watchFromHere();
  }

  /** Decides without the kernel whether the call may run, so that a call which the kernel has run twice is noticed (K10). */
  #callInput(consumed: Extract<Consumed, { kind: "call" }>, now: number): TurnInput {
    const { client, number, acknowledged, request, isLate } = consumed;
    const { state } = this;
    const call = this.#calls.get(client)![number - 1]!;
    const { service } = call;
    const key = sessionKey(client, number);
    const keptUntil = (this.#begun.get(key) ?? -Infinity) + defaultLimits.idempotencyKeepMs;
    if (now < keptUntil || (!isLate && number <= (state.sessions.get(client)?.acknowledged ?? acknowledged)))
      throw new MaceKenError(
        "MK_KEY_REUSED",
        `call ${number} of ${formatClientId(client)} ran, and would not have without failures`,
      );
    const { method } = call;
    const args = valuesOf(call.args);
    const caller = callerOfCall(call);
    const sender = { kind: "client", ...(caller && { user: caller.user }) } as const;
    return {
      kind: "request",
      request: { service, method, args, origin: { kind: "external", request, key }, sender },
      fingerprint: fingerprintOf({ service: askedName(this.#app, service), method, args, caller }),
      isLate,
      prepare: (at) => acknowledgeSession(state, { id: client, acknowledged }, at, defaultLimits.idempotencyKeepMs),
    };
  }

  #inputOf(consumed: Exclude<Consumed, { kind: "birth" | "restart" }>, now: number): TurnInput {
    switch (consumed.kind) {
      case "message": {
        const input = messageInput(consumed.from, readPayload(consumed.payload), undefined, undefined, this.#part);
        return consumed.isSetAside ? setAside(input) : input;
      }
      case "call":
        return this.#callInput(consumed, now);
      case "local":
      case "timer":
        return { kind: consumed.kind, id: consumed.id };
      case "deferred":
        return { kind: "deferred", id: consumed.id, request: this.state.deferred.get(consumed.id)! };
      case "effect":
        return consumed;
      case "system":
        return {
          kind: "system",
          what: consumed.what,
          run: () => {
            consumed.change?.(this.state);
            if (consumed.what === "keys expire")
              expireKeys(this.state, now, defaultLimits.idempotencyKeepMs, keysPerTurn);
          },
        };
    }
  }
}
