/**
 * Goal: a call that cancels itself runs no statement twice, and gets the cancellation at its next await. Method: jobs that write a
 * journal, and cancel themselves from every position in a chain of calls. Simulated nodes.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, effect, type MaceKenError, type Messages, Service } from "#maceken/index.js";
import { TestWorld } from "../lib/test-world.ts";

const effects = {
  count: effect(async function* () {
    yield 1;
  }),
  fax: effect(async () => {}),
};

class Resource {
  readonly journal: string[];

  constructor(journal: string[]) {
    this.journal = journal;
  }
  async [Symbol.asyncDispose](): Promise<void> {
    this.journal.push("disposed");
  }
}

class Worker extends Service<typeof effects> {
  static readonly messages = { start: true, startAndStop: true } as Messages<Worker>;
  readonly journal: string[] = [];
  job: Promise<void> | undefined;

  start(job: Job): void {
    this.job = this[job]();
  }
  startAndStop(job: Job): void {
    this.start(job);
    this.stop();
  }
  private stop(): void {
    this.turn.cancel(this.job!);
  }
  private note(line: string): void {
    this.journal.push(line);
  }

  /** Notes how the wait has ended. */
  private async watch(wait: unknown): Promise<void> {
    try {
      await wait;
      this.note("went on");
    } catch (error) {
      this.note((error as MaceKenError).code ?? "thrown");
    }
  }
  private async stopAndReturn(): Promise<void> {
    await this.turn.sleep(1);
    this.note("step");
    this.stop();
  }
  private async stopAndThrow(): Promise<void> {
    await this.turn.sleep(1);
    this.stop();
    throw new Error("a bug");
  }
  private async stopAtOnce(): Promise<void> {
    this.stop();
    await this.watch(this.turn.sleep(10));
  }

  async returns(): Promise<void> {
    try {
      await this.turn.sleep(1);
    } catch {
      this.note("caught");
    }
    this.note("step");
    this.stop();
  }
  async loops(): Promise<void> {
    for (let i = 0; i < 3; i++) {
      await this.turn.sleep(1);
      this.stop();
      this.note("step");
    }
  }
  async awaitsValue(): Promise<void> {
    await this.turn.sleep(1);
    this.stop();
    await null;
    this.note("went on");
  }
  async awaitsHelper(): Promise<void> {
    await this.turn.sleep(1);
    this.stop();
    await this.watch(this.turn.within(100, this.turn.sleep(10)));
  }
  async stopsTwice(): Promise<void> {
    try {
      await this.turn.sleep(1);
      this.stop();
      this.stop();
      await this.turn.sleep(1);
    } finally {
      await this.watch(this.turn.sleep(1));
    }
  }
  async returnsHelper(): Promise<void> {
    await this.turn.sleep(1);
    this.note("step");
    this.stop();
    return this.watch(this.turn.sleep(10));
  }
  async onlyReturnsHelper(): Promise<void> {
    this.note("step");
    return this.watch(this.turn.sleep(10));
  }
  async helperReturns(): Promise<void> {
    await this.watch(this.stopAndReturn());
  }
  async helperReturnsInTime(): Promise<void> {
    await this.watch(this.turn.within(100, this.stopAndReturn()));
  }
  async helperWinsRace(): Promise<void> {
    await Promise.race([this.stopAndReturn(), this.watch(this.turn.sleep(10))]);
    this.note("won");
  }
  async helperStopsAtOnce(): Promise<void> {
    await this.turn.sleep(1);
    await this.stopAtOnce();
  }
  async helperThrows(): Promise<void> {
    await this.watch(this.stopAndThrow());
    await this.turn.sleep(10);
    this.note("went on");
  }
  async siblingIsReady(): Promise<void> {
    const time = this.turn.sleep(1);
    const first = async (): Promise<void> => {
      await time;
      this.stop();
    };
    await Promise.all([first(), this.watch(time)]);
  }
  async usesResource(): Promise<void> {
    await using _ = new Resource(this.journal);
    await this.turn.sleep(1);
    this.stop();
    await this.turn.sleep(1);
    this.note("went on");
  }
  async awaitsEffect(): Promise<void> {
    await this.turn.sleep(1);
    this.stop();
    await this.watch(this.turn.outside("fax"));
  }
  async awaitsStream(): Promise<void> {
    await this.turn.sleep(1);
    this.stop();
    for await (const value of this.turn.outside("count")) this.note(`${value}`);
  }
  async loopsOverPromises(): Promise<void> {
    for await (const _ of [this.turn.sleep(1), this.turn.sleep(2)]) {
      this.note("step");
      this.stop();
    }
  }
}

const journals = {
  returns: ["step"],
  loops: ["step"],
  awaitsValue: [],
  awaitsHelper: ["MK_CANCELLED"],
  stopsTwice: ["went on"],
  returnsHelper: ["step", "MK_CANCELLED"],
  helperReturns: ["step", "MK_CANCELLED"],
  helperReturnsInTime: ["step", "MK_CANCELLED"],
  helperWinsRace: ["step", "MK_CANCELLED"],
  helperStopsAtOnce: ["MK_CANCELLED"],
  helperThrows: ["thrown"],
  siblingIsReady: ["MK_CANCELLED"],
  usesResource: ["disposed"],
  awaitsEffect: ["MK_CANCELLED"],
  awaitsStream: [],
  loopsOverPromises: ["step"],
} as const;

type Job = keyof typeof journals | "onlyReturnsHelper";

const workerApp = app({ version: 1 })
  .service("worker", () => new Worker())
  .outside(effects);

function journalAfter(message: string, job: string): readonly string[] {
  const test = new TestWorld();
  const a = test.node("a", workerApp);
  test.world.perform = () => assert.fail("an effect has started, although its call was cancelled");
  a.value(`worker.${message}`, job);
  test.pass(1_000);
  const { dead, effects, calls } = a.kernel.state;
  assert.deepEqual([dead.size, effects.size, calls.size], [0, 0, 0]);
  return a.service<Worker>("worker").journal;
}

describe("a call that cancels itself stops at its next await", () => {
  for (const [job, journal] of Object.entries(journals))
    it(job, () => assert.deepEqual(journalAfter("start", job), journal));
});

it("a call that has just returned a promise is cancelled where that promise waits", () => {
  assert.deepEqual(journalAfter("startAndStop", "onlyReturnsHelper"), ["step", "MK_CANCELLED"]);
});
