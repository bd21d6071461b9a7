/**
 * Goal: the examples in docs/internals/wire.md, from which other implementations are written, are what a node really sends and reads. Method: values
 * are encoded and decoded; in the conversation, a kernel gets the frames of one side and must send those of the other.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { readMessageValue } from "#maceken/codec/message-reader.js";
import { writeMessageValue } from "#maceken/codec/message-writer.js";
import { Reader } from "#maceken/codec/reader.js";
import { app, ref, Rejection, Service, type Messages } from "#maceken/index.js";
import type { KernelInput } from "#maceken/kernel/contract/kernel-input.js";
import { TestWorld } from "../lib/test-world.ts";
import { codeBlocks, readDocument } from "../lib/markdown.ts";
import { written } from "../lib/written.ts";

const page = readDocument("docs/internals/wire.md");

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

test("each value is encoded and decoded as the tables say", () => {
  const rows = [...page.matchAll(/^\| ([\d +n,]+) \| .* \| `([^`]+)` \| `([0-9a-f ]+)` \|$/gm)];
  assert.equal(rows.length, 24);
  for (const [, , expression, bytes] of rows) {
    const make = new Function("ref", "Rejection", "MaceKenError", `return (${expression});`) as (
      ...names: unknown[]
    ) => unknown;
    const value = make(ref, Rejection, MaceKenError);
    const expected = bytes!.replaceAll(" ", "");
    const encoded = (of: unknown): string => hex(written((writer) => writeMessageValue(writer, of, "value")));
    assert.equal(encoded(value), expected, expression);
    assert.equal(encoded(readMessageValue(new Reader(Buffer.from(expected, "hex")))), expected, expression);
  }
});

class Stock extends Service {
  static readonly messages: Messages<Stock> = { take: true };
  left = 100;
  take(count: number): number {
    return (this.left -= count);
  }
}

test("a node answers the frames of the conversation with those that the page shows", () => {
  const world = new TestWorld();
  const stock = app({ version: 1 }).service("stock", () => new Stock());
  const { kernel } = world.node("stock", stock);
  world.node("python", stock);
  world.pass(20);
  const connection = 1_000_000;
  const sent: string[] = [];
  const step = (input: KernelInput): void => {
    for (const effect of kernel.step(input, { monotonicMs: 1e6, wallMs: world.world.nowMs }))
      if (effect.kind === "transmit") sent.push(hex(effect.bytes));
      else assert.notEqual(effect.kind, "close");
  };
  step({ kind: "opened", connection, key: "key of python" });
  const conversation = codeBlocks(page).find(({ text }) => text.startsWith("> "))!.text;
  let expected = "";
  for (const [, side, bytes] of conversation.matchAll(/^([<>]) ([0-9a-f ]+?)(?: {6}.*)$/gm)) {
    const frame = bytes!.replaceAll(" ", "");
    if (side === "<") expected += frame;
    else {
      assert.equal(sent.join(""), expected);
      const whole = Buffer.from(frame, "hex");
      assert.equal(whole.readUInt32LE(), whole.length - 4);
      step({ kind: "frames", connection, frames: [whole.subarray(4)] });
      step({ kind: "durable", turn: kernel.executed });
    }
  }
  assert.equal(sent.join(""), expected);
  assert.equal((kernel.state.services.get("stock") as Stock).left, 98);
});
