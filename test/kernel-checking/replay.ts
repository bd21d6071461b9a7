/**
 * The turns of one node that survived, executed once more in their order by a node that never fails: no tries that were undone, no recoveries,
 * nothing in memory but what they left. States and outputs must be the same. That node has no sorted files, so its keys never sleep.
 */
import { readMessageValue } from "#maceken/codec/message-reader.js";
import { Reader } from "#maceken/codec/reader.js";
import { Writer } from "#maceken/codec/writer.js";
import { Heap } from "#maceken/heap/heap.js";
import { declareTables, labelsOfRoot, NodeState } from "#maceken/turn/state/node-state.js";
import type { KernelCore } from "#maceken/kernel/kernel-core.js";
import type { Outcome } from "#maceken/base/rejection.js";
import type { ParkOptions } from "#maceken/turn/contract/turn-options.js";
import { TurnExecutor } from "#maceken/executor/executor.js";
import type { TurnResult } from "#maceken/turn/contract/turn-result.js";
import { setAside, type SetAside } from "#maceken/turn/work/set-aside.js";
import { encodeArguments } from "#maceken/turn/state/payload.js";
import type { TurnInput } from "#maceken/turn/contract/turn-input.js";
import { KeyView } from "#maceken/keys/view/key-view.js";
import { type StateSource, stateText, textRegardlessOfSleep } from "./state-text.ts";
import type { TurnClock } from "#maceken/turn/contract/turn-ports.js";

/** The input as it was before its turn ran, for another state. */
export type Planned = (state: NodeState) => TurnInput;

interface Ran {
  readonly turn: number;
  readonly planned: Planned;
  readonly clock: TurnClock;
  readonly options: ParkOptions;
  /** It was consumed without running. */
  readonly parkedWith: Outcome<unknown> | undefined;
  readonly outputs: string;
}

export class Replay {
  readonly #name: string;
  readonly #kernel: KernelCore;
  readonly #bornAt: number;
  readonly #incarnation: string;
  readonly #ran: Ran[] = [];
  /** Whether the keys of the original node sleep. */
  readonly #sleeps: boolean;
  /** A turn that cannot be executed again was among them. */
  #isPartial = false;

  constructor(name: string, born: KernelCore) {
    this.#name = name;
    this.#kernel = born;
    this.#bornAt = born.view.clock.now;
    this.#incarnation = born.view.incarnation;
    this.#sleeps = born.options.sorted !== undefined;
  }

  get isPartial(): boolean {
    return this.#isPartial;
  }

  /** Undefined for a turn that the replay leaves out. */
  plan(input: TurnInput): Planned | undefined {
    switch (input.kind) {
      case "request": {
        const { request, fingerprint } = input;
        const args = copied(request.args);
        if (input.prepare !== undefined) this.#isPartial = true;
        return () => ({
          kind: "request",
          request: {
            ...request,
            origin: { ...request.origin },
            sender: { ...request.sender },
            args: args() as unknown[],
          },
          ...(fingerprint === undefined ? {} : { fingerprint }),
        });
      }
      case "outcome":
      case "effect": {
        const outcome = copiedOutcome(input.outcome);
        return () => ({ ...input, outcome: outcome() });
      }
      case "deferred":
        return (state) => ({ ...input, request: state.deferred.get(input.id)! });
      case "system":
        if ("message" in input) return planAside(input as SetAside);
        if (/^(retry|drop) a dead letter$/.test(input.what)) return () => input;
        // Waking a key or listing a file must change nothing that a program can see.
        if (this.#sleeps) return undefined;
        // What is learned of a peer is no matter of the heap.
        if (!/^(pin the key of|meet) /.test(input.what)) this.#isPartial = true;
        return () => ({ ...input, run: () => {} });
      default:
        return () => input;
    }
  }

  ran(
    turn: number,
    planned: Planned | undefined,
    clock: TurnClock,
    options: ParkOptions,
    result: TurnResult,
    parkedWith?: Outcome<unknown>,
  ): void {
    if (planned === undefined) return;
    this.#ran.push({ turn, planned, clock, options, parkedWith, outputs: this.#outputsOf(result, clock.lastId) });
  }

  /** A key that enters the heap brings its old timers with it, and those are no output of the program. */
  #outputsOf(result: TurnResult, lastIdBefore: number): string {
    return outputsOf(result, this.#sleeps ? lastIdBefore : 0);
  }

  #textOf(source: StateSource): string {
    return this.#sleeps ? textRegardlessOfSleep(source) : stateText(source);
  }

  /** Turns after this one did not survive. */
  cut(turn: number): void {
    while (this.#ran.length > 0 && this.#ran.at(-1)!.turn > turn) this.#ran.pop();
  }

  /** What is different from a run without failures, in words. `last` is the kernel of the node's last process. */
  compare(last: KernelCore): string | undefined {
    if (this.#isPartial) return undefined;
    const { app } = this.#kernel.options;
    const heap = new Heap(labelsOfRoot);
    const executor = new TurnExecutor(heap, app, {
      nodeName: this.#name,
      random: () => 0,
      maxDeferred: this.#kernel.limits.maxDeferred,
      maxSuspended: this.#kernel.limits.maxSuspended,
      maxDeadLetters: this.#kernel.limits.maxDeadLetters,
      maxDeadLetterBytes: this.#kernel.limits.maxDeadLetterBytes,
      maxMessageBytesTo: () => Infinity,
      outboxRoomBytes: () => Infinity,
      watch: undefined,
    });
    const root = new NodeState(app.version, this.#incarnation);
    const writer = new Writer();
    executor.birth(root, writer, { now: this.#bornAt, turnNumber: 1, lastId: 0 });
    declareTables(heap, root);
    executor.watchFromHere();
    let lastId = 0;
    for (const { turn, planned, clock, options, parkedWith, outputs } of this.#ran) {
      writer.reset();
      const input = planned(root);
      const result =
        parkedWith === undefined
          ? executor.run(input, writer, { ...clock, lastId }, options)
          : executor.park(input, parkedWith, writer, { ...clock, lastId }, options);
      if (result.kind === "failed") return `turn ${turn} fails when it is executed again: ${String(result.error)}`;
      if (result.kind === "waiting") return `turn ${turn} has to wait when it is executed again`;
      const now = this.#outputsOf(result, lastId);
      if (result.kind === "committed") lastId = result.lastId;
      if (now !== outputs) return `turn ${turn} gave out ${outputs}, and without failures ${now}`;
    }
    const text = this.#textOf(last);
    const now = this.#textOf({ state: root, lastId, heap, keys: new KeyView(executor) });
    return now === text
      ? undefined
      : `the surviving turns without failures leave another state: ${firstDifference(text, now)}`;
  }
}

function firstDifference(before: string, after: string): string {
  let at = 0;
  while (before[at] === after[at]) at++;
  return `${before.slice(Math.max(0, at - 60), at + 80)} and not ${after.slice(Math.max(0, at - 60), at + 80)}`;
}

/** A peer's message that steps aside, because it or one before it has failed. */
function planAside(input: SetAside): Planned {
  const { message } = input;
  if ("request" in message) {
    const { origin, sender } = message.request;
    const args = copied(message.request.args);
    return () =>
      setAside({
        kind: "request",
        request: { ...message.request, origin: { ...origin }, sender: { ...sender }, args: args() as unknown[] },
      });
  }
  const outcome = copiedOutcome(message.outcome);
  return () => setAside({ kind: "outcome", call: message.call, outcome: outcome(), node: message.from! });
}

function copiedOutcome(outcome: Outcome<unknown>): () => Outcome<unknown> {
  const value = copied([outcome.ok ? outcome.value : outcome.error]);
  return () => {
    const [copy] = value() as [unknown];
    return (outcome.ok ? { ok: true, value: copy } : { ok: false, error: copy }) as Outcome<unknown>;
  };
}

function copied(value: readonly unknown[]): () => unknown {
  const bytes = encodeArguments(value, "a copy").slice();
  return () => readMessageValue(new Reader(bytes));
}

/** Timers up to the number `lastOmittedTimer` are left out. */
function outputsOf(result: TurnResult, lastOmittedTimer: number): string {
  if (result.kind === "failed") return "failed";
  const { messages, answers, timers, localIds, deferredIds, effectKeys } = result.outputs;
  return JSON.stringify([
    messages.map(({ node, payload }) => `${node} ${Buffer.from(payload).toString("latin1")}`),
    answers.map(({ request, outcome }) => [request, outcome.ok ? outcome.value : String(outcome.error)]),
    timers.filter(({ id }) => id > lastOmittedTimer).map(({ id, dueAt }) => [id, dueAt]),
    localIds,
    deferredIds,
    effectKeys.map((key) => key.slice(key.indexOf("."))),
  ]);
}
