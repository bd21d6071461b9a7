/** A node as the published command runs it, under a loop that starts it again whenever it ends. */
import { after } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Folder, servicesModule, type Started } from "./harness.ts";
import { freePorts } from "./free-ports.ts";
import { post } from "./post.ts";

/** Nobody waits longer than this for ten runs, on a machine that does much else. */
const withinMs = 400_000;

export class Supervised {
  readonly folder: Folder;
  readonly url: string;
  readonly codes: (number | null)[] = [];
  readonly #said: string[] = [];
  readonly #args: readonly string[];
  readonly #env: Record<string, string>;
  #node: Started;
  #stopped = false;

  /** `app`: the text of a module with a service `shop`. It may import "./services.ts". */
  static async start(app: string, env: Record<string, string> = {}, ...more: string[]): Promise<Supervised> {
    const [port] = await freePorts(1);
    return new Supervised(app, port!, env, more);
  }

  constructor(app: string, port: number, env: Record<string, string>, more: readonly string[]) {
    // Before the folder's own, which ends what still runs.
    after(() => (this.#stopped = true));
    this.folder = new Folder();
    this.folder.write("services.ts", servicesModule);
    this.folder.write("shop.ts", app);
    this.url = `http://127.0.0.1:${port}`;
    this.#args = ["run", "shop.ts", "--name", "shop", "--data", "data", "--http", String(port), ...more];
    this.#env = env;
    this.#node = this.#again();
  }

  #again(): Started {
    const node = this.folder.start(this.#args, this.#env);
    void node.ended.then(({ code, stderr }) => {
      if (this.#stopped) return;
      this.codes.push(code);
      this.#said.push(stderr);
      this.#node = this.#again();
    });
    return node;
  }

  /** What `ask` answers once it answers something; the node may be away meanwhile. */
  async until<T>(what: string, ask: () => Promise<T | undefined>): Promise<T> {
    for (const deadline = performance.now() + withinMs; performance.now() < deadline; await delay(50)) {
      const answer = await Promise.race([ask().catch(() => undefined), delay(5_000, undefined)]);
      if (answer !== undefined) return answer;
    }
    throw new Error(`${what} did not come; ${this.history()}; now: ${this.#node.stderr}`);
  }

  history(): string {
    return `runs ended with ${this.codes.join(", ")}: ${this.#said.join("\n")}`;
  }

  /** With a key, but for what only reads: an answer may be lost with the process. Not yet answered is undefined. */
  async ask(key: string, method: string, ...args: unknown[]): Promise<{ status: number; body: any } | undefined> {
    const response = await post(`${this.url}/shop/${method}`, args, key === "" ? {} : { "idempotency-key": key });
    return response.status === 503 ? undefined : { status: response.status, body: await response.json() };
  }

  async letters(): Promise<{ what: string; attempts: number; error: string }[]> {
    return JSON.parse((await this.folder.run("dead", "ls", "data", "--json")).stdout);
  }

  /** As somebody else would: the next process follows by itself. */
  async kill(): Promise<void> {
    await this.#node.kill("SIGKILL");
  }

  stop(): Promise<{ readonly code: number | null; readonly stderr: string }> {
    this.#stopped = true;
    return this.#node.kill("SIGTERM");
  }
}
