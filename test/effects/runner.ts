/** The queues and the runner of effects without a node: a table of effects whose turns are durable at once, and a clock that the test moves. */
import { setImmediate as nextRound } from "node:timers/promises";
import type { Outcome } from "#maceken/index.js";
import type { KernelEffect } from "#maceken/kernel/contract/kernel-effect.js";
import type { EffectInput } from "#maceken/kernel/contract/kernel-input.js";
import { defaultLimits } from "#maceken/kernel/contract/kernel-options.js";
import type { NodePart } from "#maceken/base/part.js";
import type { EffectQueuePorts } from "#maceken/kernel/effects/queue-ports.js";
import { EffectQueues } from "#maceken/kernel/effects/effect-queues.js";
import { RunLedger } from "#maceken/kernel/records/run-ledger.js";
import type { EffectTimers } from "#maceken/node/effects/effect-try.js";
import { type EffectPorts, OutsideEffects } from "#maceken/node/effects/outside-effects.js";
import type { Outside } from "#maceken/service/turn-context.js";
import { TurnOutputs } from "#maceken/turn/contract/turn-outputs.js";
import { EffectState, NodeState, ReplyState } from "#maceken/turn/state/node-state.js";
import type { Batch, YieldPosition } from "#maceken/turn/state/yielded-values.js";

interface TestTimer {
  readonly atMs: number;
  readonly action: () => void;
}

interface Asked {
  readonly key: string;
  readonly name: string;
  readonly args: readonly unknown[];
  readonly position?: YieldPosition;
  /** The keys of the effects that have called the node, and wait for this one. */
  readonly callers?: string;
  readonly service?: string;
  readonly givenKey?: string;
  readonly wasTried?: true;
}

/** With `keepsOutcomes`, no turn consumes an outcome before the test calls `abandon`. */
export function runnerOf(
  effects: Outside,
  ports: EffectPorts & { readonly keepsOutcomes?: true; readonly part?: NodePart } = {},
) {
  const pending = new Set<TestTimer>();
  const clock = { now: 0, skew: 0, processMs: 0 };
  const timers: EffectTimers = {
    after(ms, action) {
      const timer = { atMs: clock.now + ms, action };
      pending.add(timer);
      return timer;
    },
    cancel: (timer) => void pending.delete(timer as TestTimer),
  };
  const outcomes: Outcome<unknown>[] = [];
  const abandoned: string[] = [];
  const notes: string[] = [];
  const failures: string[] = [];
  const state = new NodeState(1, "test");
  const emitted: KernelEffect[] = [];
  let alarm: object | undefined;
  let lastCall = 0;
  /** How long each of the next steps takes that start a try. */
  const slowStepsMs: number[] = [];

  const queues = new EffectQueues({
    state,
    executed: 0,
    durable: 0,
    lastId: 0,
    clock,
    options: { app: { effects }, durable: false, part: ports.part },
    mayRunTurns: true,
    limits: defaultLimits,
    ledger: new RunLedger(),
    queue: { addEffectOutcome: consume },
    turns: { recordFailure() {}, runNow: ({ run }: { run(): void }) => run() },
    executor: {},
    emit: (effect: KernelEffect) => emitted.push(effect),
    note: ({ message }: { message: string }) => notes.push(message),
  } as unknown as EffectQueuePorts);
  queues.beginRates();
  const outside = new OutsideEffects(
    effects,
    send,
    (name, attempt, error) => void failures.push(`${name} ${attempt}: ${(error as Error).message}`),
    { timers, abandoned: (...words) => void abandoned.push(words.join(" ")), ...ports },
  );

  function commit(outputs: Partial<TurnOutputs>): void {
    queues.committed(Object.assign(new TurnOutputs(), outputs));
  }

  function consume(key: string, outcome: Outcome<unknown>): void {
    outcomes.push(outcome);
    if (ports.keepsOutcomes) return;
    const goesOn = state.effects.get(key)!.yielded !== undefined && outcome.ok && !(outcome.value as Batch).isLast;
    state.effects.delete(key);
    commit({ consumedEffect: key, abandonedKeys: goesOn ? [] : [key] });
  }

  function send(input: EffectInput): void {
    if (input.kind === "effectDone") queues.done(input, false);
    else queues.report(input.key, input.event);
    step();
  }

  function moveTo(ms: number): void {
    clock.now = Math.max(clock.now, ms);
    clock.processMs = clock.now;
  }

  function step(): void {
    queues.advance();
    while (queues.rates?.hasReady === true) queues.advance();
    timers.cancel(alarm);
    if (queues.dueAt < Infinity) alarm = timers.after(queues.dueAt - clock.now, step);
    if (emitted.some(({ kind }) => kind === "outside")) moveTo(clock.now + (slowStepsMs.shift() ?? 0));
    for (let effect = emitted.shift(); effect !== undefined; effect = emitted.shift())
      if (effect.kind === "outside" && effect.hasRate && !queues.admit(effect.key, clock.now)) timers.after(0, step);
      else if (effect.kind === "outside") outside.run(effect);
      else if (effect.kind === "again") timers.after(0, step);
      else if (effect.kind === "askValues") outside.ask(effect.key, effect.position);
      else if (effect.kind === "abandon") outside.abandon(effect.key, effect.isConsumed);
  }

  const runner = {
    run({ key, name, args, position, callers, ...fields }: Asked): void {
      const effect = Object.assign(new EffectState(key, name, args, ++lastCall), { at: clock.now }, fields);
      if (position !== undefined) Object.assign(effect, { yielded: position.count, last: position.last });
      const reply = new ReplyState(effect.call, "", `outside ${name}`);
      if (callers !== undefined) reply.forward = { kind: "external", request: 1, key: null, effects: callers };
      state.calls.set(reply.call, reply);
      state.effects.set(key, effect);
      commit({ effectKeys: [key] });
      step();
    },
    abandon(key: string, isConsumed = false): void {
      state.effects.delete(key);
      commit({ abandonedKeys: [key], consumedEffect: isConsumed ? key : undefined });
      step();
    },
    /** Lets the test call the queues as a turn or an operation would. */
    operate(action: (queues: EffectQueues, state: NodeState) => void): void {
      action(queues, state);
      step();
    },
    progressOf: (key: string) => queues.progressOf(key),
    stop: () => outside.stop(),
  };

  /** Fires the timers that are due within this time, and lets promises settle after each. */
  async function advance(ms = 0): Promise<void> {
    const endMs = clock.now + ms;
    for (;;) {
      await nextRound();
      const [first] = [...pending].sort((a, b) => a.atMs - b.atMs);
      if (first === undefined || first.atMs > endMs) break;
      pending.delete(first);
      moveTo(first.atMs);
      first.action();
    }
    moveTo(endMs);
  }
  const sleep = (ms: number): Promise<void> => new Promise((resolve) => timers.after(ms, resolve));
  return {
    runner,
    queues,
    outcomes,
    abandoned,
    notes,
    failures,
    advance,
    sleep,
    pending,
    slowStepsMs,
    now: () => clock.now,
  };
}
