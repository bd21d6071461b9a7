/**
 * The effects of one node of a system under test: the test's fakes, with the retries, backoff and limits of the real
 * effects, and with the system's time. The real ones never run. An effect is a function through which the program acts
 * on the outside world, such as sending a mail.
 */
import { MaceKenError } from "../base/error.ts";
import { clearTimeout } from "../base/timers-node.ts";
import type { EffectRequest } from "../kernel/contract/kernel-effect.ts";
import type { EffectInput } from "../kernel/contract/kernel-input.ts";
import { EffectMistake, type EffectTimers } from "../node/effects/effect-try.ts";
import { OutsideEffects } from "../node/effects/outside-effects.ts";
import { isYielding, withPolicyOf } from "../service/effect.ts";
import type { AppDefinition } from "../service/app.ts";
import type { Outside } from "../service/turn-context.ts";
import { ChosenOutcomes } from "../sim/world/chosen-outcomes.ts";
import type { WorldDefinition } from "../sim/world/world-definition.ts";
import type { SimulatedProcess } from "../sim/machines/simulated-process.ts";
import type { Timeline } from "../sim/time/timeline.ts";
import type { Progress } from "./progress.ts";
import { startStallTimer } from "./stall-timer.ts";

/** The fakes of a node, by effect. */
export type NodeFakes = Readonly<Record<string, Fake | readonly unknown[] | undefined>>;

type Fake = (...args: readonly unknown[]) => unknown;

/** What fakes need of their system. */
export interface FakePorts {
  readonly timeline: Timeline;
  readonly progress: Pick<Progress, "wake" | "yield" | "fail">;
  /** How long the system waits for a fake, in real time. Undefined for a second. */
  readonly maxFakeWaitMs: number | undefined;
  /** The declared model (sim/world/), if the test was started with one. It gives the outcomes of effects without a fake. */
  readonly world: WorldDefinition | undefined;
}

export class FakedEffects {
  readonly #node: string;
  readonly #ports: FakePorts;
  readonly #fakes: NodeFakes;
  readonly #runners = new WeakMap<SimulatedProcess, OutsideEffects>();
  /** The running fakes that the system still waits for. After `maxFakeWaitMs`, a fake moves to `hanging`. */
  readonly #busy = new Set<object>();
  /** The effects whose fakes have not answered for long. */
  readonly hanging = new Map<object, string>();
  #effects: Outside = {};
  readonly #chosen = new ChosenOutcomes();

  constructor(node: string, fakes: NodeFakes, ports: FakePorts) {
    this.#node = node;
    this.#fakes = fakes;
    this.#ports = ports;
  }

  get isBusy(): boolean {
    return this.#busy.size > 0;
  }

  /** The app, with fakes instead of its effects. */
  appWithFakes(app: AppDefinition): AppDefinition {
    const names = new Set([...Object.keys(app.effects), ...Object.keys(this.#fakes)]);
    const faked = [...names].map((name) => {
      const effect = app.effects[name];
      return [name, withPolicyOf(effect, this.#fakeOf(name, isYielding(effect)), !this.#isOfWorld(name))] as const;
    });
    this.#effects = Object.fromEntries(faked);
    return app.outside(this.#effects);
  }

  /** Whether a world gives the outcomes of this effect, which then has neither tries nor limits. */
  #isOfWorld(name: string): boolean {
    return this.#ports.world !== undefined && this.#fakes[name] === undefined;
  }

  #fakeOf(name: string, yields: boolean): Outside[string] {
    return (args: readonly unknown[], context) => {
      const fake = this.#fakes[name];
      if (yields && Array.isArray(fake)) return this.#watchValues(name, () => fake);
      if (yields && typeof fake === "function") return this.#watchValues(name, () => fake.call(context, ...args));
      if (typeof fake === "function") return this.#watch(name, () => fake.call(context, ...args));
      const node = this.#node;
      this.#ports.progress.fail(
        new MaceKenError("MK_EFFECT_UNKNOWN", `${node} runs the effect ${name}, and the test has no fake for it`, {
          remedy: `Write startSystem(apps, { effects: { ${node}: { ${name}: (…) => … } } }).`,
        }),
      );
      const never = new Promise(() => {});
      return yields ? [never] : never;
    };
  }

  /** A fake that yields is at work only until each value, and not while it waits for the loop. */
  async *#watchValues(name: string, make: () => unknown): AsyncGenerator<unknown> {
    const values = valuesOfFake(name, make);
    try {
      for (;;) {
        const { done, value } = await this.#watch(name, () => values.next());
        if (done === true) return;
        yield value;
      }
    } finally {
      await this.#watch(name, () => values.return(undefined));
    }
  }

  async #watch<T>(name: string, run: () => T | Promise<T>): Promise<T> {
    const work = {};
    this.#busy.add(work);
    // If the fake hangs, simulated time goes on without it.
    const timer = startStallTimer(() => {
      this.#busy.delete(work);
      this.hanging.set(work, name);
      this.#ports.progress.wake();
    }, this.#ports.maxFakeWaitMs);
    try {
      return await run();
    } finally {
      clearTimeout(timer);
      this.#busy.delete(work);
      this.hanging.delete(work);
      this.#ports.progress.wake();
    }
  }

  run(process: SimulatedProcess, request: EffectRequest): void {
    if (this.#isOfWorld(request.name)) {
      try {
        const { world, timeline } = this.#ports;
        const outcome = this.#chosen.of(request, world!, (count) => timeline.choices.choose(count, "effect"));
        return this.#send(process, { kind: "effectDone", key: request.key, outcome });
      } catch (error) {
        return this.#ports.progress.fail(error);
      }
    }
    this.#runners.getOrInsertComputed(process, () => this.#runnerOf(process)).run(request);
    this.#ports.progress.yield();
  }

  #send(process: SimulatedProcess, input: EffectInput): void {
    this.#ports.timeline.after(0, process, () => process.driver!.step(input, true));
    this.#ports.progress.wake();
  }

  ask(process: SimulatedProcess, key: string, position: NonNullable<EffectRequest["position"]>): void {
    this.#runners.get(process)?.ask(key, position);
    this.#ports.progress.yield();
  }

  abandon(process: SimulatedProcess, key: string): void {
    this.#runners.get(process)?.abandon(key);
    this.#ports.progress.yield();
  }

  ended(process: SimulatedProcess): void {
    this.#runners.get(process)?.stop();
  }

  #runnerOf(process: SimulatedProcess): OutsideEffects {
    const { timeline, progress } = this.#ports;
    const send = (input: EffectInput): void => this.#send(process, input);
    const timers: EffectTimers = {
      after: (ms, action) =>
        timeline.after(ms, process, () => {
          action();
          progress.yield();
        }),
      cancel: (timer) => {
        if (timer !== undefined) (timer as { cancelled: boolean }).cancelled = true;
      },
    };
    return new OutsideEffects(this.#effects, send, () => {}, { timers, runsFakes: true });
  }
}

async function* valuesOfFake(name: string, make: () => unknown): AsyncGenerator<unknown> {
  const made = await make();
  if (typeof made !== "object" || made === null || !(Symbol.asyncIterator in made || Symbol.iterator in made))
    throw new EffectMistake(`${name} yields, so its fake must be an array or a generator, or return one`);
  yield* made as AsyncIterable<unknown>;
}
