/**
 * Goal: whoever looks for the cause of a failed effect finds its line in the program, wherever the error is shown. Method:
 * effects that fail in every way, with a mark at the line that counts.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { app, effect, Rejection, Service, type Messages } from "#maceken/index.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { nodeInternals } from "#maceken/node/node.js";
import { notePrinter } from "#maceken/observe/format/notes.js";
import type { EffectReports } from "#maceken/observe/state/effects.js";
import { post } from "../lib/post.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

const self = fileURLToPath(import.meta.url);
const lines = readFileSync(self, "utf8").split("\n");
/** The place of a mark, as stacks name it. */
const at = (mark: string): string => `${basename(self)}:${lines.findIndex((line) => line.endsWith(`// ${mark}`)) + 1}`;

const bug = (order: { customer?: { name: string } }): string => order.customer!.name; // bug
const once = { tries: 1 };
const ways = {
  bug: effect(() => bug({}), once),
  later: effect(async () => Promise.resolve().then(() => bug({})), once),
  caused: effect(() => {
    try {
      return bug({});
    } catch (cause) {
      throw new Error("cannot print", { cause }); // caused
    }
  }, once),
  joined: effect(() => Promise.any([1].map(async () => bug({}))), once),
  text: effect(() => Promise.reject("no paper"), once), // text
  nothing: effect(() => Promise.reject(undefined), once), // nothing
  late: effect(() => new Promise(() => {}), { tries: 1, timeoutMs: 1 }), // late
  away: effect(() => fetch("http://127.0.0.1:1/"), once), // away
};
const expected: Record<keyof typeof ways, readonly string[]> = {
  bug: ["bug"],
  later: ["bug"],
  caused: ["caused", "bug"],
  joined: ["bug"],
  text: ["text"],
  nothing: ["nothing"],
  late: ["late"],
  away: ["away"],
};
const plain = { plain: () => bug({}) };

class Printer extends Service<typeof ways & typeof plain> {
  static readonly messages: Messages<Printer> = { print: true, held: { failure: "hold" }, refuse: true };
  print(way: keyof typeof ways | "plain"): void {
    this.turn.outside(way as "bug");
  }
  async held(): Promise<void> {
    await this.turn.outside("bug");
  }
  refuse(): never {
    throw new Rejection("no");
  }
}

const printing = app({ version: 1 })
  .service("printer", () => new Printer())
  .outside({ ...ways, ...plain })
  .http({ status: () => Number(bug({})) })
  .metrics({ pages: () => Number(bug({})) });

test("each failed try has its line in the notes, the lists and the dead letter", async () => {
  const run = await started(printing, { http: anyPort });
  const { notes } = run;
  const reports = async (node: object): Promise<EffectReports["effects"]> => {
    const commands = await nodeInternals(node).commands();
    return ((await commands({ command: "effects ls", after: 0 })) as EffectReports).effects;
  };
  const text = (note: Note | undefined): string => {
    let printed = "";
    notePrinter({ write: (some) => (printed += some), writableLength: 0 })(note!);
    return printed;
  };
  let node = run.node;
  const printer = node.client("printer");
  for (const way of Object.keys(ways) as (keyof typeof ways)[]) await printer.print(way);
  await printer.print("plain");
  const url = `http://127.0.0.1:${node.address.http!.port}`;
  await post(`${url}/printer/refuse`);
  await fetch(`${url}/metrics`);
  await post(`${url}/printer/held`, [], { "idempotency-key": "1" });
  const failed = async () => (await reports(node)).filter(({ state }) => state === "failed");
  await until("all but the plain one have failed", async () => (await failed()).length === 9);
  const tried = () => notes.find(({ message }) => message.startsWith("effect plain failed"));
  await until("the plain one was tried", tried);
  assert.match(text(tried()), /\(try 1\): .* idempotencyKey=\S+\n/);
  const [{ stack = [] }] = (await reports(node)).filter(({ effect }) => effect === "plain") as unknown as [
    { stack?: string[] },
  ];
  for (const shown of [text(tried()), stack.join("\n")]) assert.ok(shown.includes(at("bug")), shown);
  for (const [way, marks] of Object.entries(expected)) {
    const note = text(notes.find(({ message }) => message.startsWith(`effect ${way} failed`)));
    const letter = (await failed()).find(({ effect }) => effect === way)!;
    for (const shown of [note, letter.stack?.join("\n") ?? ""])
      for (const mark of marks) assert.ok(shown.includes(at(mark)), `${way}: ${mark} is not in\n${shown}`);
  }
  for (const callback of ["the metric pages", "`status` of app"]) {
    const note = text(notes.find(({ message }) => message.startsWith(callback)));
    assert.ok(note.includes(at("bug")), note);
  }
  node = await run.restart();
  for (const { effect, stack } of await failed())
    for (const mark of expected[effect as "bug"])
      assert.ok(stack?.join("\n").includes(at(mark)), `${effect} after a restart: ${stack?.join("\n")}`);
});
