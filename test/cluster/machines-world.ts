/** Several `maceken run --parts` on one database, each with temporary files of its own as on a machine of its own, and clients that repeat requests. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { performance } from "node:perf_hooks";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { partOf } from "#maceken/base/part.js";
import { type Machine, machinesOf } from "#maceken/node/discovery/machines-table.js";
import { Folder, type Started } from "../lib/harness.ts";
import { freePorts } from "../lib/free-ports.ts";
import { type Answer, isFinal, post } from "../lib/keyed-requests.ts";
import { until } from "../lib/until.ts";

const folder = new Folder();
const counters = (version: number, upgraded = ""): string => `import { app, Service, type Messages } from "maceken";
export class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true, spoil: true };
  count = 0;
  isSpoilt = false;
  add() { return ++this.count; }
  spoil() { this.isSpoilt = true; }
  upgraded() { ${upgraded} }
}
export default app({ version: ${version} }).keyed("counters/:key", Counter, { wasUnnamed: true }).http({ exactPaths: false });
`;
// Classes are stored with the name of their module, which is relative to its package.
for (const [name, text] of Object.entries({
  1: counters(1),
  2: counters(2),
  picky: counters(2, 'if (this.isSpoilt) throw new Error("spoilt");'),
})) {
  mkdirSync(join(folder.path, name));
  folder.write(`${name}/package.json`, '{ "name": "shop", "type": "module" }');
  folder.write(`${name}/counters.ts`, text);
}

export interface Parent {
  readonly process: Started;
  readonly url: string;
}

export class Machines {
  readonly #parents: Parent[] = [];
  readonly #log: string;
  readonly #name: string;
  readonly #count: number;
  readonly #clients: Promise<void>[] = [];
  #isLoaded = false;
  #longestMs = 0;
  #isOver = false;

  constructor(t: TestContext, log: string, name: string, count: number) {
    t.after(async () => {
      this.#isLoaded = false;
      this.#isOver = true;
      await Promise.allSettled([...this.#clients, ...this.#living().map((parent) => this.kill(parent))]);
    });
    this.#log = log;
    this.#name = name;
    this.#count = count;
  }

  async start(app: "1" | "2" | "picky", ...more: string[]): Promise<Parent> {
    const [port] = await freePorts(1);
    const TMPDIR = join(folder.path, `tmp-${port}`);
    mkdirSync(TMPDIR, { recursive: true });
    const where = ["--name", this.#name, "--parts", `${this.#count}`, "--log", this.#log, "--http", `${port}`];
    const process = folder.start(["run", `${app}/counters.ts`, ...where, ...more], { TMPDIR });
    const parent = { process, url: `http://127.0.0.1:${port}` };
    this.#parents.push(parent);
    return parent;
  }

  #living(): Parent[] {
    return this.#parents.filter(({ process: { child } }) => (child.exitCode ?? child.signalCode) === null);
  }

  /** Like a power cut. */
  async kill({ process: { child, ended } }: Parent): Promise<void> {
    child.kill("SIGSTOP");
    const children = spawnSync("pgrep", ["-P", String(child.pid)], { encoding: "utf8" }).stdout.match(/\d+/g) ?? [];
    for (const pid of children) process.kill(Number(pid), "SIGKILL");
    child.kill("SIGKILL");
    await ended;
  }

  async rowOf({ process }: Parent): Promise<Machine | undefined> {
    return (await machinesOf(this.#log, this.#name)).find(({ pid }) => pid === process.child.pid);
  }

  /** Waits until these machines own all parts in fair shares, and each part has one standby if there are several. */
  async shared(...parents: Parent[]): Promise<void> {
    let rows: (Machine | undefined)[] = [];
    const isShared = async (): Promise<boolean> => {
      await delay(200);
      const all = await machinesOf(this.#log, this.#name).catch(() => []);
      rows = parents.map(({ process }) => all.find(({ pid }) => pid === process.child.pid));
      if (!rows.every((row): row is Machine => row?.starts.length === 0 && !row.isLost)) return false;
      const [owned, followed] = [rows.map(({ owns }) => owns.length), rows.flatMap(({ follows }) => follows)];
      return (
        new Set(rows.flatMap(({ owns }) => owns)).size === this.#count &&
        Math.max(...owned) - Math.min(...owned) <= 1 &&
        followed.length === (parents.length > 1 ? this.#count : 0)
      );
    };
    const output = (): string => this.#parents.map(({ process }) => process.stderr).join("\n---\n");
    await until("the parts are shared", isShared, () => `${JSON.stringify(rows)}\n${output()}`);
  }

  keyOf(part: number): string {
    for (let number = 0; ; number++) if (partOf(`key${number}`, this.#count) === part) return `key${number}`;
  }

  /** Repeats the request at one machine after another, as a client behind a load balancer does. */
  async call(path: string, key: string): Promise<unknown> {
    let tries = 0;
    let answer: Answer = { status: 0, body: "" };
    const isAnswered = async (): Promise<boolean> => {
      assert.ok(!this.#isOver, "the test is over");
      const living = this.#living();
      const url = living[tries++ % living.length]?.url;
      answer = await post({ url: url + path, key: `"${key}"`, body: "[]" });
      return isFinal(answer);
    };
    await until(`an answer to ${path}`, isAnswered, () => answer.body);
    assert.ok(answer.status < 300, `${answer.status} ${answer.body}`);
    return JSON.parse(answer.body || "null");
  }

  /** One client for each part, whose counter must rise by exactly one with each request. */
  load(): void {
    this.#isLoaded = true;
    const client = async (key: string): Promise<void> => {
      for (let count = 1; this.#isLoaded; count++) {
        const beganMs = performance.now();
        assert.equal(await this.call(`/${key}/add`, `${key} ${count}`), count);
        this.#longestMs = Math.max(this.#longestMs, performance.now() - beganMs);
        await delay(25);
      }
    };
    for (let part = 0; part < this.#count; part++) this.#clients.push(client(this.keyOf(part)));
  }

  /** The longest time that a client has waited since the last call. */
  longestMs(): number {
    const longestMs = Math.round(this.#longestMs);
    this.#longestMs = 0;
    return longestMs;
  }

  /** Each client gets its last answer, and then the machines stop. */
  async end(): Promise<void> {
    this.#isLoaded = false;
    await Promise.all(this.#clients);
    await Promise.all(this.#parents.map(({ process }) => process.kill("SIGTERM")));
  }
}
