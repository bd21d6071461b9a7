/**
 * Goal: the pool of recipes/workers.md survives what its page says. Method: the page's three programs run as real processes, which are
 * killed, frozen and replaced. The judge is the workers' own output, which has a line for each frame that they have begun.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { freePort } from "../lib/free-ports.ts";
import { call, Folder, runArgs, type Started } from "../lib/harness.ts";
import { codeBlocks, readDocument } from "../lib/markdown.ts";
import { Processes } from "../lib/processes.ts";
import { until } from "../lib/until.ts";

/** The program itself, because "python3" may be a script that does not pass signals on. */
const python3 = spawnSync("python3", ["-c", "import sys; print(sys.executable, end='')"], { encoding: "utf8" }).stdout;
const skip = !python3 && process.env["CI"] === undefined ? "python3 is not installed" : false;

const blocks = codeBlocks(readDocument("docs/recipes/workers.md"));
const workerFiles = ["worker.py", "worker.mjs"] as const;
type WorkerFile = (typeof workerFiles)[number];

/** The block of the page whose first line names this file. */
const codeOf = (file: string): string => blocks.find(({ text }) => text.split("\n")[0]!.endsWith(` ${file}`))!.text;

function replaced(text: string, pattern: string | RegExp, replacement: string): string {
  const result = text.replace(pattern, replacement);
  assert.notEqual(result, text, `the page lacks ${pattern}`);
  return result;
}

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, index) => from + index);

interface Worker {
  readonly url: string;
  readonly process: Started;
}

interface Job {
  readonly done: number;
  readonly result?: string;
  readonly error?: string;
}

/** The frames of a video that these workers have begun. */
function framesOf(video: string, ...workers: Worker[]): number[] {
  const output = workers.map(({ process }) => process.stdout).join("");
  return Array.from(output.matchAll(new RegExp(`^/${video}-\\d+ (\\d+)$`, "gm")), ([, frame]) => Number(frame));
}

/** A node and its workers, which end with the test. */
class Pool {
  readonly workers: Worker[] = [];
  readonly #folder = new Folder();
  readonly #processes = new Processes();
  node!: Started;
  #url = "";

  async addWorker(file: WorkerFile, code: string = codeOf(file)): Promise<Worker> {
    const port = await freePort();
    this.#folder.write(file, code);
    const command = [file === "worker.py" ? python3 : process.execPath, file, "127.0.0.1", `${port}`];
    const worker = {
      url: `http://127.0.0.1:${port}`,
      process: this.#processes.start(command, { cwd: this.#folder.path }),
    };
    await until("the worker listens", () => fetch(worker.url, { method: "DELETE" }).catch(() => false));
    this.workers.push(worker);
    return worker;
  }

  /** Starts the node, or takes it over. */
  async deploy(code: string = codeOf("videos.ts")): Promise<void> {
    this.#folder.write("videos.ts", code);
    const WORKERS = this.workers.map(({ url }) => url).join();
    this.node = this.#folder.start(runArgs("videos.ts", "videos", "data", "--take-over"), { WORKERS });
    this.#url = await this.node.url();
  }

  async send(video: string, message: string, ...args: unknown[]): Promise<Job> {
    const { status, body } = await call(this.#url, `/videos/${video}/${message}`, ...args);
    assert.equal(status, 200, JSON.stringify(body));
    return body;
  }

  /** Waits until the node shows a job for which this holds, and returns it. */
  async jobWith(video: string, holds: (job: Job) => unknown): Promise<Job> {
    let job!: Job;
    const isShown = async (): Promise<unknown> => {
      await delay(50);
      job = await this.send(video, "show");
      return holds(job);
    };
    await until(String(holds), isShown, () => JSON.stringify(job) + this.node.stderr);
    return job;
  }

  async assertNothingIsLeft(): Promise<void> {
    for (const command of ["calls", "effects", "dead"]) {
      const list = async (): Promise<string> => (await this.#folder.ask(command, "ls", "data")).stdout;
      await until(`no ${command}`, async () => /^no /i.test(await list()));
    }
  }
}

/** Returns when a worker has begun no frame of a video for the time of five frames. */
async function untilStopped(video: string, worker: Worker): Promise<void> {
  await until("the work stops", async () => {
    const before = framesOf(video, worker).length;
    await delay(1_000);
    return framesOf(video, worker).length === before;
  });
}

for (const file of workerFiles) {
  const otherFile = workerFiles.find((each) => each !== file)!;

  describe(file, { skip }, () => {
    test("a killed node repeats no frame, even of a job that has ended while it was down", async () => {
      const pool = new Pool();
      const worker = await pool.addWorker(file);
      await pool.addWorker(otherFile);
      await pool.deploy();
      const videos = ["c", "b", "a"];
      for (const video of videos) {
        await pool.send(video, "render", video === "a" ? 20 : 80);
        const { result } = await pool.jobWith(video, ({ done }) => done > 0);
        assert.equal(result, undefined);
      }
      await pool.node.kill("SIGKILL");
      await until("a is finished", () => framesOf("a", ...pool.workers).includes(19));
      await pool.deploy();
      for (const video of videos) {
        const { result, done } = await pool.jobWith(video, (job) => job.result);
        assert.match(result!, new RegExp(`^/${video}-\\d+\\.mp4$`));
        assert.deepEqual(framesOf(video, ...pool.workers), range(0, done));
      }
      assert.notEqual(worker.process.stdout, "", "a worker takes two jobs at most, so both had work");
      await pool.assertNothingIsLeft();
    });

    test("deployments with other code and a larger pool repeat no frame, and no finished job", async () => {
      const pool = new Pool();
      const worker = await pool.addWorker(file);
      await pool.deploy();
      await pool.send("short", "render", 2);
      await pool.send("long", "render", 100);
      await pool.jobWith("short", (job) => job.result);
      await pool.addWorker(otherFile);
      const old = pool.node;
      const faster = replaced(codeOf("videos.ts"), 'sleep("1 s")', 'sleep("500 ms")');
      await pool.deploy(replaced(faster, "version: 1", "version: 2"));
      assert.equal((await old.ended).code, 0);
      assert.equal((await pool.node.kill("SIGTERM")).code, 0);
      assert.ok(!framesOf("long", worker).includes(99), "the job is still under way");
      await pool.deploy(replaced(codeOf("videos.ts"), "version: 1", "version: 3"));
      await pool.send("short", "render", 2);
      await pool.jobWith("long", (job) => job.result);
      assert.deepEqual(framesOf("long", ...pool.workers), range(0, 100));
      assert.deepEqual(framesOf("short", ...pool.workers), [0, 1]);
      await pool.assertNothingIsLeft();
    });

    // A frozen process stands for a machine that has vanished without closing its connections.
    for (const signal of ["SIGKILL", "SIGSTOP"] as const)
      test(`after ${signal}, the other worker continues from the last reported frame`, async () => {
        const pool = new Pool();
        const lost = await pool.addWorker(file);
        await pool.deploy();
        await pool.send("a", "render", 50);
        await pool.jobWith("a", ({ done }) => done > 0);
        const other = await pool.addWorker(otherFile);
        await pool.deploy();
        const { done: reported } = await pool.send("a", "show");
        lost.process.child.kill(signal);
        await pool.jobWith("a", (job) => job.result);
        const first = framesOf("a", other)[0]!;
        assert.ok(first >= reported && first <= framesOf("a", lost).length, `continued at ${first}`);
        assert.deepEqual(framesOf("a", other), range(first, 50));
        assert.match(pool.node.stdout + pool.node.stderr, /trying the next worker/);
        await pool.assertNothingIsLeft();
      });

    test("cancelling stops the work although the node is killed, and frees a slot for a waiting job", async () => {
      const pool = new Pool();
      const worker = await pool.addWorker(file);
      await pool.deploy();
      for (const video of ["a", "b"]) {
        await pool.send(video, "render", 100_000);
        await pool.jobWith(video, ({ done }) => done > 0);
      }
      await pool.send("waiting", "render", 2);
      await pool.node.until(/trying the next worker/, "stderr");
      assert.deepEqual(framesOf("waiting", worker), []);
      await pool.send("a", "cancel");
      await pool.node.kill("SIGKILL");
      await pool.deploy();
      await pool.jobWith("waiting", (job) => job.result);
      await pool.send("b", "cancel");
      for (const video of ["a", "b"]) {
        await untilStopped(video, worker);
        assert.equal((await pool.send(video, "show")).error, "cancelled");
      }
      await pool.assertNothingIsLeft();
    });

    test("an error of the work ends the job, and a job that nobody polls is dropped", async () => {
      const pool = new Pool();
      const failure = file === "worker.py" ? '$&assert "bad" not in path\n$&' : "$&if (/bad/.test(path)) fail();\n$&";
      const failing = replaced(codeOf(file), /^ +(?=.*your work)/m, failure);
      const worker = await pool.addWorker(file, replaced(failing, /\b600(?=_000|:)/, "4"));
      await pool.deploy();
      await pool.send("bad", "render", 5);
      assert.match((await pool.jobWith("bad", (job) => job.error)).error!, /Error/);
      assert.deepEqual(framesOf("bad", worker), [0]);
      await pool.send("a", "render", 100_000);
      await pool.jobWith("a", ({ done }) => done > 30);
      assert.deepEqual(framesOf("a", worker).slice(0, 30), range(0, 30), "polling keeps a job");
      await pool.node.kill("SIGKILL");
      await untilStopped("a", worker);
    });
  });
}
