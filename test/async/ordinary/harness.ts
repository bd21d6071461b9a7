/** Runs the body of a handler in a node, and says what the compiler warns of it. */
import { programVersion } from "../../lib/program-version.ts";
import { TestWorld } from "../../lib/test-world.ts";

export interface Handler {
  readonly body: string;
  /** Further members of the class, and code before it. */
  readonly members?: string;
  readonly top?: string;
}

/** `this.later(value)` and `this.fails(text)` take a second. The effect `echo` returns its arguments. */
function programOf({ body, members = "", top = "" }: Handler): string {
  return `${top}
class Shop extends Service {
  static messages = { run: true, echo: true };
  seen = [];
  echo(value) { return value; }
  note(...values) { this.seen.push(values); return values.length; }
  async later(value) { await this.turn.sleep(1000); return value; }
  async fails(text) { await this.turn.sleep(1000); throw new Rejection(text); }
  ${members}
  async run() {${body}}
}
exports.default = app({ version: 1, failure: "answer" }).service("shop", () => new Shop()).outside({ echo: effect(async (_, ...all) => all) });`;
}

export interface Result {
  /** The answer, or the error as `CODE: message`. */
  readonly answer: unknown;
  readonly remedy?: string | undefined;
  readonly warnings: readonly string[];
}

/** With `restarts`, the node is killed and started again twice a second. */
export async function runHandler(handler: Handler, restarts: boolean): Promise<Result> {
  const warnings: string[] = [];
  const { emitWarning } = process;
  process.emitWarning = (text: unknown) => void warnings.push(String(text).replace(/^version\.cjs:\d+: /, ""));
  let app: unknown;
  try {
    app = programVersion(`const { Service, durable } = require("maceken");\n${programOf(handler)}`);
    await new Promise((resolve) => setImmediate(resolve));
  } finally {
    process.emitWarning = emitWarning;
  }
  const test = new TestWorld();
  test.world.perform = (_, args) => ({ ok: true, value: [...args] });
  const node = test.node("a", app);
  test.pass(10);
  const ask = (): number => node.ask("shop.run", [], { key: "k" });
  let request = ask();
  for (let round = 0; round < 400; round++) {
    test.pass(450);
    const outcome = node.answerOf(request);
    if (outcome?.ok === true) return { answer: outcome.value, warnings };
    if (outcome !== undefined) {
      const { code, message, remedy } = outcome.error as Error & { code?: string; remedy?: string };
      return { answer: `${code}: ${message}`, remedy, warnings };
    }
    if (!restarts) continue;
    node.restart();
    request = ask();
  }
  return { answer: "no answer", warnings };
}
