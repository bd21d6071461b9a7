/** A program with keyed and named services that has something for each of an operator's lists, and processes that run its parts. */
import assert from "node:assert/strict";
import { partOf } from "#maceken/index.js";
import { post } from "../lib/post.ts";
import { Processes } from "../lib/processes.ts";
import { until } from "../lib/until.ts";
import { callOnceStarted, Folder, servicesModule, type Started } from "../lib/harness.ts";

const cartsApp = `import { app, effect, Service, type Messages } from "maceken";
import { Counter } from "./services.ts";
const effects = {
  mail: effect(() => Promise.reject(new Error("no answer")), { tries: 100, retryDelayMs: 3_600_000 }),
};
class Cart extends Service<typeof effects> {
  static readonly messages: Messages<Cart> = { add: true, trouble: true, wait: true };
  readonly items: number[] = [];
  add(price: number) { return this.items.push(price); }
  trouble(why: string) {
    this.turn.schedule(this.fail, 0, why);
    this.turn.schedule(this.fail, 3_600_000, why);
    this.turn.send(this.wait, why);
  }
  async wait(why: string) { await this.turn.outside("mail"); return why; }
  private fail(why: string) { throw new Error(why); }
}
export default app({ version: 1 })
  .service("totals", () => new Counter())
  .keyed("carts/:key", Cart, { wasUnnamed: true }).http({ exactPaths: false })
  .outside(effects)
  .metrics({ notes_total: ({ totals }) => totals.count, carts: (carts) => Object.keys(carts).length });
`;

/** A key that is in this part. */
export function keyIn(part: number, parts: number, start = "c"): string {
  for (let i = 0; ; i++) if (partOf(`${start}${i}`, parts) === part) return `${start}${i}`;
}

export const token = "0123456789abcdef";

const starter = `import { startNode } from "maceken";
import app from "./carts.ts";
const [where, ...parts] = process.argv.slice(2);
const options = { app, name: "carts", http: "127.0.0.1:0", admin: "127.0.0.1:0", adminToken: "${token}", ...JSON.parse(where) };
const nodes = await Promise.all(parts.map((part) => startNode({ ...options, part })));
console.log("ready", JSON.stringify(nodes.map(({ address }) => address)));
process.on("SIGTERM", () => Promise.all(nodes.map((node) => node.stop())).then(() => process.exit()));
`;

export class Carts extends Folder {
  /** By part, the URLs of the process that ran it last. */
  readonly http: string[] = [];
  readonly admin: string[] = [];
  /** One key in each part. */
  readonly keys = [0, 1, 2, 3].map((part) => keyIn(part, 4));
  readonly #processes = new Processes();

  constructor() {
    super();
    this.write("services.ts", servicesModule);
    this.write("carts.ts", cartsApp);
    this.write("start.mjs", starter);
  }

  /** Runs these of four parts in one process. `where`: options of `startNode`. */
  async startParts(parts: readonly number[], where: object, env: Record<string, string> = {}): Promise<Started> {
    const args = ["--import", "maceken/register", "start.mjs", JSON.stringify(where), ...parts.map((i) => `${i}/4`)];
    const started = this.#processes.start([process.execPath, ...args], { cwd: this.path, env });
    const [, addresses] = await started.until(/^ready (.*)\n/m);
    for (const [i, { http, admin }] of JSON.parse(addresses!).entries()) {
      this.http[parts[i]!] = `http://127.0.0.1:${http.port}`;
      this.admin[parts[i]!] = `http://127.0.0.1:${admin.port}`;
    }
    return started;
  }

  async call(service: string, method: string, ...args: unknown[]): Promise<void> {
    const { status, body } = await callOnceStarted(this.http[0]!, `/${service}/${method}`, ...args);
    assert.equal(status, 200, JSON.stringify(body));
  }

  /** The output of a command that succeeds. */
  async text(...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...args);
    assert.equal(code, 0, stderr);
    return stdout;
  }

  async json(...args: string[]): Promise<any> {
    return JSON.parse(await this.text(...args, "--json"));
  }

  async metrics(part: number): Promise<string> {
    return (await fetch(`${this.admin[part]}/metrics`)).text();
  }

  /** On a busy machine a part may be too late for one page. */
  async metricsOfAll(part: number): Promise<string> {
    let text = "";
    await until("all parts answer", async () => !/^maceken_part_up.* 0$/m.test((text = await this.metrics(part))));
    return text;
  }

  async dashboard(part: number, question: object): Promise<any> {
    const headers = { authorization: `Bearer ${token}` };
    return (await post(`${this.admin[part]}/ask`, question, headers)).json();
  }
}

/** The parts that have a series of this metric, with its value. */
export function seriesOf(metrics: string, name: string): Record<string, number> {
  const found = metrics.matchAll(new RegExp(`^${name}\\{part="(\\d+)".* (\\S+)$`, "gm"));
  return Object.fromEntries(Array.from(found, ([, part, value]) => [part!, Number(value)]));
}
