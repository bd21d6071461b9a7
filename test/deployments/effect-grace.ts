/** For the tests of `--effect-grace`: an app whose effects write down each try, and its node in every shape. */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { client } from "maceken";
import { freePort } from "../lib/free-ports.ts";
import { Folder, type Started } from "../lib/harness.ts";
import { until } from "../lib/until.ts";

const source = (version: number): string => `import { appendFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { app, effect, Service } from "maceken";
async function work({ signal }, id, ms) {
  appendFileSync("tries", id + "\\n");
  await delay(ms, undefined, { signal });
}
const effects = {
  plain: effect(work, { concurrency: 100 }),
  marked: effect(work, { concurrency: 100, markStarts: true }),
  steps: effect(async function* (context, id, ms) {
    await work(context, id, ms / 2);
    yield 1;
    await delay(ms / 2);
    yield 2;
  }, { concurrency: 100 }),
};
export class Job extends Service {
  static messages = { begin: { creates: true }, block: { creates: true }, isDone: { readOnly: true } };
  done = false;
  constructor(id) { super(); this.id = id; }
  begin(name, ms) { void this.run(name, ms); }
  block(blockMs, name, ms) {
    appendFileSync("blocks", "");
    for (const end = performance.now() + blockMs; performance.now() < end; );
    this.begin(name, ms);
  }
  isDone() { return this.done; }
  async run(name, ms) {
    if (name === "steps") for await (const step of this.turn.outside("steps", this.id, ms));
    else await this.turn.outside(name, this.id, ms);
    this.done = true;
  }
}
export default app({ version: ${version} }).keyed("jobs/:id", Job).outside(effects);
`;

interface Job {
  begin(name: string, ms: number): void;
  block(blockMs: number, name: string, ms: number): void;
  isDone(): boolean;
}

export class JobNode {
  readonly folder = new Folder();
  process!: Started;
  url = "";
  readonly #all: Started[] = [];
  readonly #shape: readonly string[];
  #version = 0;
  #jobs = 0;

  /** `shape`: the options of `maceken run` that say where the data are, and which processes there are. */
  constructor(shape: readonly string[]) {
    this.#shape = shape;
  }

  /** The process that was started last. It may not be ready. */
  get newest(): Started {
    return this.#all.at(-1)!;
  }

  get stderr(): string {
    return this.#all.map(({ stderr }) => stderr).join("");
  }

  /** Starts the next version. With `--log`, it has a port of its own, as on another machine. */
  async start(...more: string[]): Promise<void> {
    const file = `jobs-${++this.#version}.js`;
    const keepsPort = this.url !== "" && !this.#shape.includes("--log");
    const port = keepsPort ? new URL(this.url).port : String(await freePort());
    this.folder.write(file, source(this.#version));
    const args = ["run", file, "--name", "jobs", "--http", port, ...this.#shape, ...more];
    const started = this.folder.start(args, { TMPDIR: mkdtempSync(join(this.folder.path, "tmp-")) });
    this.#all.push(started);
    this.url = await started.url();
    this.process = started;
  }

  #job(id: number) {
    return client<Job>(`${this.url}/jobs/${id}`, { deadlineMs: 120_000 });
  }

  async begin(name: string, ms: number): Promise<number> {
    const id = this.#jobs++;
    await this.#job(id).begin(name, ms);
    return id;
  }

  /** Resolves when a turn of `blockMs` has begun, at whose end a job begins. */
  async beginAfterLongTurn(blockMs: number, ms: number): Promise<void> {
    // Its answer may be lost with the old process, but `requireOneTryEach` shows that the job has run.
    void this.#job(this.#jobs++)
      .block(blockMs, "plain", ms)
      .catch(() => {});
    await until("the turn has begun", () => existsSync(join(this.folder.path, "blocks")));
  }

  isDone(id: number): Promise<boolean> {
    return this.#job(id).isDone();
  }

  /** The job of each try, in order. */
  get tries(): number[] {
    const path = join(this.folder.path, "tries");
    return existsSync(path) ? readFileSync(path, "utf8").split("\n").slice(0, -1).map(Number) : [];
  }

  async beginAndAwaitTry(name: string, ms: number): Promise<number> {
    const id = await this.begin(name, ms);
    await until("the try has begun", () => this.tries.includes(id));
    return id;
  }

  /** Begins jobs of all sorts, which take up to a second and a half, while `action` runs. */
  async underLoad(action: () => Promise<unknown>): Promise<void> {
    const names = ["plain", "marked", "steps"];
    const beginOne = (): Promise<number> => this.begin(names[this.#jobs % 3]!, 300 * (1 + (this.#jobs % 5)));
    for (let count = 0; count < 6; count++) await beginOne();
    let isOver = false;
    const load = async (): Promise<void> => {
      while (!isOver) await Promise.all([beginOne(), delay(50)]);
    };
    await Promise.all([load(), action().finally(() => (isOver = true))]);
  }

  /** Every job ends, after exactly one try. Returns their number. */
  async requireOneTryEach(): Promise<number> {
    for (let id = 0; id < this.#jobs; id++)
      await until(
        `job ${id} is done`,
        () => this.isDone(id),
        () => this.stderr,
      );
    const repeated = this.tries.filter((id, at, all) => all.indexOf(id) !== at);
    assert.deepEqual(repeated, [], this.stderr);
    assert.equal(this.tries.length, this.#jobs);
    assert.doesNotMatch(this.stderr, /running effect/);
    return this.#jobs;
  }
}
