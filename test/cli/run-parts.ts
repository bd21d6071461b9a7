/** For the tests of `maceken run --parts`: an app of counters, its node as processes, and clients that never repeat a request. */
import assert from "node:assert/strict";
import { Agent, request } from "node:http";
import { after } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { partOf } from "#maceken/index.js";
import { until } from "../lib/until.ts";
import { call, type Folder, type Started } from "../lib/harness.ts";

/** `more`: further members of the class. */
export function countersApp(version = 1, more = ""): string {
  return `import { app, ref, Service, type Messages } from "maceken";
export class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true, pass: true, about: true, nap: true };
  count = 0;
  add(amount: number) { return (this.count += amount); }
  async pass(to: string) { return await ref<Counter>("counters", to).add(1); }
  async nap(ms: number) { this.turn.log.info("naps"); await this.turn.sleep(ms); }
  about() { return { pid: process.pid, version: ${version}, execArgv: process.execArgv }; }
  ${more}
}
export default app({ version: ${version} }).keyed("counters/:key", Counter, { wasUnnamed: true }).http({ exactPaths: false });
`;
}

/** One key of each part. */
export function keysOf(count: number): string[] {
  const keys: string[] = [];
  for (let i = 0; keys.length < count; i++) if (partOf(`k${i}`, count) === keys.length) keys.push(`k${i}`);
  return keys;
}

export function runArguments(data: string, parts: number, ...more: string[]): string[] {
  return ["run", "counters.ts", "--name", "counters", "--data", data, "--parts", String(parts), ...more];
}

export interface PartsNode {
  readonly parent: Started;
  readonly url: string;
  readonly ready: { readonly pids: number[]; readonly [field: string]: any };
}

export async function startParts(folder: Folder, data: string, parts: number, ...more: string[]): Promise<PartsNode> {
  const http = more.includes("--http") ? [] : ["--http", "0"];
  const parent = folder.start(runArguments(data, parts, "--json", ...http, ...more));
  const ready = JSON.parse((await parent.until(/^\{"ready".*\n/m))[0]) as PartsNode["ready"];
  return { parent, ready, url: `http://127.0.0.1:${ready["http"].port}` };
}

export async function about(url: string, key: string): Promise<{ pid: number; version: number; execArgv: string[] }> {
  return (await call(url, `/${key}/about`)).body;
}

/** Adds to each key again and again, over kept connections and over new ones. */
export class Adders {
  readonly failures: string[] = [];
  readonly #url: string;
  readonly #added: Map<string, number>;
  readonly #agent = new Agent({ keepAlive: true });
  readonly #lanes: Promise<void>[];
  #answers = 0;
  #isOver = false;

  constructor(url: string, keys: readonly string[]) {
    after(() => void (this.#isOver = true));
    this.#url = url;
    this.#added = new Map(keys.map((key) => [key, 0]));
    this.#lanes = keys.flatMap((key) =>
      [this.#agent, this.#agent, false as const].map((agent) => this.#lane(key, agent)),
    );
  }

  async #lane(key: string, agent: Agent | false): Promise<void> {
    while (!this.#isOver && this.failures.length < 10) {
      const failure = await new Promise<string | undefined>((resolve) => {
        const headers = { "content-type": "application/json" };
        request(`${this.#url}/${key}/add`, { method: "POST", headers, agent }, (answer) => {
          let body = "";
          answer.on("data", (piece) => (body += piece));
          answer.on("close", () => resolve(answer.statusCode === 200 ? undefined : `${answer.statusCode} ${body}`));
        })
          .on("error", (error) => resolve(`${error.message} on a ${agent ? "kept" : "new"} connection`))
          .end("[1]");
      });
      await delay(this.#answers++ % 10);
      if (failure === undefined) this.#added.set(key, this.#added.get(key)! + 1);
      else this.failures.push(`${key}: ${failure}`);
    }
  }

  /** Resolves when some more requests have been answered. */
  goOn(): Promise<void> {
    const enough = this.#answers + 100;
    return until("more answers", () => this.#answers > enough || this.failures.length > 0);
  }

  /** No request has failed, and each has run once. A request whose refusal matches `excused` must not have run. */
  async check(excused?: RegExp): Promise<void> {
    await this.goOn();
    this.#isOver = true;
    await Promise.all(this.#lanes);
    this.#agent.destroy();
    const failures = this.failures.filter((failure) => excused?.test(failure) !== true);
    assert.deepEqual(failures, []);
    for (const [key, added] of this.#added) assert.equal((await call(this.#url, `/${key}/add`, 0)).body, added);
  }
}
