/** Gives each value to each use of a table, and collects everything that is neither a result nor an error with a code. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { messageOf } from "#maceken/base/error.js";
import { isRejection, MaceKenError, startNode, type MaceNode } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { notePrinter } from "#maceken/observe/format/notes.js";
import { anything, chosen } from "./app.ts";
import { jsonTexts, type Uses } from "./values.ts";

/** Far above what a call takes on a busy machine. */
const timeoutMs = 60_000;

const nowhere = { write() {}, writableLength: 0 };
const printers = [notePrinter(nowhere), notePrinter(nowhere, { json: true })];

/** Returns undefined if the action has a result or an error with a code, and otherwise says what has happened. */
async function problemOf(action: () => unknown, fatal?: Promise<string>): Promise<string | undefined> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<string>((resolve) => {
    timer = setTimeout(resolve, timeoutMs, "it hangs");
  });
  const ended = (async () => {
    try {
      await action();
    } catch (error) {
      // A failure of MaceKen's own code in a turn reaches the caller as MK_HANDLER_FAILED.
      const isCoded = error instanceof MaceKenError && !/(?:Type|Range)Error/.test(error.message);
      if (!isCoded && !isRejection(error)) return `no code: ${messageOf(error).slice(0, 200)}`;
    }
    return undefined;
  })();
  const problem = await Promise.race([...(fatal === undefined ? [] : [fatal]), ended, late]);
  clearTimeout(timer);
  return problem;
}

/** For uses that need no running node. */
export async function problemsOf<Target>(uses: Uses<Target>, target: Target, texts = jsonTexts): Promise<string[]> {
  const problems: string[] = [];
  for (const [name, use] of Object.entries(uses))
    for (const [sort, text] of Object.entries(texts)) {
      const problem = await problemOf(() => use(JSON.parse(text), target, text));
      if (problem !== undefined) problems.push(`${name}, with ${sort}: ${problem}`);
    }
  return problems;
}

/** A real node of the app in app.ts. */
export class TriedNode {
  readonly root = mkdtempSync(join(tmpdir(), "maceken-values-"));
  data = join(this.root, "data");
  node!: MaceNode<any>;
  /** Resolves if the node fails in a way that would end the process. */
  fatal!: Promise<string>;
  readonly #parts: number | undefined;

  constructor(parts: number | undefined) {
    this.#parts = parts;
  }

  /** The directory that has the control socket. In parts, it is that of the first part. */
  get controlDirectory(): string {
    return this.#parts === undefined ? this.data : join(this.data, "part-0");
  }

  async start(): Promise<void> {
    let onFatal!: (error: unknown) => void;
    this.fatal = new Promise((resolve) => {
      onFatal = (error) => resolve(`the node ends: ${messageOf(error).slice(0, 200)}`);
    });
    this.node = await startNode({
      app: anything,
      name: "here",
      data: this.data,
      parts: this.#parts,
      http: "127.0.0.1:0",
      peers: { absent: null },
      audit: "rolling",
      onNote: (note) => printers.forEach((print) => print(note)),
      onFatal,
    });
  }

  /** Shows all that is stored, as an operator would, and starts from the log and then from a snapshot. */
  async showAndRestart(): Promise<void> {
    for (const isLast of [false, true]) {
      const listings = ["timers ls", "frames ls", "dead ls", "effects ls", "overview", "status"];
      for (const command of listings) await (await this.ask(JSON.stringify({ command }))).text();
      await (await this.node.admin(new Request("http://127.0.0.1/metrics"))).text();
      if (isLast) await nodeInternals(this.node).snapshot();
      await this.node.stop();
      await this.start();
      await this.node.client("named").keep!(1);
    }
  }

  /** Asks as the dashboard does. */
  ask(body: string): Promise<Response> {
    const headers = { "content-type": "application/json" };
    return this.node.admin(new Request("http://127.0.0.1/ask", { method: "POST", headers, body }));
  }

  /** After a failure, the other values are tried on a new node. */
  async replace(): Promise<void> {
    await problemOf(() => this.node.stop());
    this.data = mkdtempSync(join(this.root, "data-"));
    await this.start();
  }
}

/** For uses of a running node. It must also start again with all that they have stored. */
export async function problemsOfNode(uses: Uses<TriedNode>, texts = jsonTexts, parts?: number): Promise<string[]> {
  const tried = new TriedNode(parts);
  const problems: string[] = [];
  const attempt = async (what: string, action: () => unknown): Promise<void> => {
    const problem = await problemOf(action, tried.fatal);
    for (const name of Object.keys(chosen)) Reflect.deleteProperty(chosen, name);
    if (problem === undefined) return;
    problems.push(`${what}: ${problem}`);
    if (!problem.startsWith("no code")) await tried.replace();
  };
  const restart = (): Promise<void> =>
    tried.showAndRestart().catch((error: unknown) => Promise.reject(new Error(messageOf(error))));
  await tried.start();
  for (const [name, use] of Object.entries(uses))
    for (const [sort, text] of Object.entries(texts))
      await attempt(`${name}, with ${sort}`, () => {
        chosen.value = JSON.parse(text);
        return use(chosen.value, tried, text);
      });
  await attempt("a restart", restart);
  await tried.node.stop();
  rmSync(tried.root, { recursive: true });
  return problems;
}
