/**
 * Goal: a caller's text never begins a line or controls the terminal, in any command or note. Method: one text is put into everything that a node
 * keeps, and every command that shows such things is run.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { traceTable } from "#maceken/check/trace/trace-table.js";
import { until } from "../lib/until.ts";
import { call, Folder } from "../lib/harness.ts";

const folder = new Folder();
const text =
  "a\nFORGED\rFORGED\u2028FORGED\u0085FORGED\n    at FORGED (x.ts:1:1)\n    caused by FORGED\u001b[2J\u009b2J";

const shop = (version: number, upgraded = ""): string => `import { app, effect, Service } from "maceken";
const fail = async (_, to) => { throw new Error("no such address: " + to); };
const effects = { mail: effect(fail, { retryDelayMs: "1h" }), once: effect(fail, { tries: 1 }) };
class Shop extends Service {
  static messages = { keep: true, fail: true, wait: true, enter: { guard: () => false, otherwise: "defer" } };
  all = {};
  text = "";
  keep(text) {
    this.text = text;
    this.all[text] = new Map([[text, new Error(text)]]);
    this.turn.log.warn(text, { [text]: text });
    this.turn.outside("mail", text);
    this.turn.outside("once", text);
    this.turn.every(this.fail.bind(this), { periodMs: "1h", name: text }, text);
    this.turn.schedule(this.fail.bind(this), 1, text);
  }
  fail(text) { throw new Error(text, { cause: new Error(text + "!") }); }
  async wait(text) { const error = new Error(text); await this.turn.sleep("1h"); return [text, error]; }
  enter(_text) {}
  upgraded() { ${upgraded} }
}
export default app({ version: ${version} }).service("shop", () => new Shop()).outside(effects)
  .http({ authenticate: () => ${JSON.stringify(text)} });
`;

function assertHarmless(output: string, what: string): void {
  assert.doesNotMatch(output, /^\s*(?:at |caused by )?FORGED/m, what);
  assert.doesNotMatch(output, /[^\P{Cc}\n\t]|[\u2028\u2029]/u, what);
}

test("the table of a counterexample has one line for each step and change", () => {
  const step = { node: "n", what: text, threw: text, changes: [text], sent: [], answered: [] };
  assertHarmless(traceTable({ steps: [step as never] }), "the table");
});

for (const format of [[], ["--json"]])
  test(`a caller's text stays within its line ${format}`, async () => {
    const data = `data${format}`;
    folder.write("shop.ts", shop(1));
    folder.write("next.ts", shop(2, "this.turn.log.warn(this.text); this.all[this.text] = this.text;"));
    folder.write("failing.ts", shop(2, "throw new Error(this.text);"));
    const node = folder.start(["run", "shop.ts", "--name", "n", "--data", data, "--http", "0", ...format]);
    const [, port] = await node.until(/(?:127\.0\.0\.1:|"port":)(\d+)/);
    const url = `http://127.0.0.1:${port}`;
    for (const method of ["wait", "enter"]) call(url, `/shop/${method}`, text).catch(() => {});
    for (const method of ["keep", "fail", encodeURIComponent(text)]) await call(url, `/shop/${method}`, text);
    await until(
      "two dead letters",
      async () => JSON.parse((await folder.run("dead", "ls", data, "--json")).stdout).length >= 2,
    );
    const letters: { id: number }[] = JSON.parse((await folder.run("dead", "ls", data, "--json")).stdout);
    const effects: { id: number }[] = JSON.parse((await folder.run("effects", "ls", data, "--json")).stdout);
    const commands = [
      ...["effects", "dead", "timers", "calls"].map((name) => [name, "ls", data]),
      ["dead", "ls", data, ...letters.map(({ id }) => String(id))],
      ["effects", "ls", data, ...effects.map(({ id }) => String(id))],
      ...["", "shop.all", "shop.all.missing"].map((path) => ["inspect", data, path].filter(Boolean)),
      ...["[shop.all]", "shop", "[shop.text]", "JSON.parse(shop.text)"].map((query) => ["query", data, query]),
      ["log", data],
      ["status", data],
      ...["next.ts", "failing.ts"].map((file) => ["upgrade", "--dry-run", data, file]),
    ];
    let shown = 0;
    for (const args of commands) {
      const { stdout, stderr } = await folder.run(...args, ...format);
      assertHarmless(stdout + stderr, `${args.join(" ")}\n${stdout}${stderr}`);
      if (`${stdout}${stderr}`.includes("FORGED")) shown++;
    }
    assert.ok(shown >= 12, `only ${shown} commands show the text`);
    assert.match(node.stderr, /FORGED/);
    assertHarmless(node.stderr, node.stderr);
  });
