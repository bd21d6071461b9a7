/**
 * Goal: no neighbour is taken for gone for a reason that lies with the node that asks. Method: a ring of three on the kernel's own small world, in
 * which nodes are down when they are asked.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, ref } from "maceken";
import { Chord, foundersOf } from "maceken/services";
import { TestWorld, type TestNode } from "../../lib/test-world.ts";
import { script, Scripted } from "../../lib/services.ts";

/** Sends to a node until not even the shortest message fits. */
const fill = script((_, other: string) => {
  for (let length = 64_000; length >= 1;) {
    try {
      ref<Scripted>(`${other}/talker`).run(ignore, "x".repeat(length));
    } catch {
      length = Math.floor(length / 2);
    }
  }
});
const ignore = script(() => {});

const names = ["a", "b", "c"];

function ring(goneAfterMs: number) {
  const world = new TestWorld();
  const founders = foundersOf(names);
  const node = app({ version: 1 })
    .service(
      "overlay",
      () => new Chord({ founders, successors: 2, periodMs: 1_000, fingerMs: Number.POSITIVE_INFINITY, goneAfterMs }),
    )
    .service("talker", () => new Scripted());
  const nodes = names.map((name) =>
    world.node(
      name,
      node,
      names.filter((other) => other !== name),
      { outboxQuotaBytes: 100_000 },
    ),
  );
  world.pass(1_500);
  return { world, asking: nodes[0]!, others: nodes.slice(1) };
}

const successorsOf = (node: TestNode): string[] =>
  node.service<Chord>("overlay").successors.map((place) => place.ref.address);
const saidBy = (node: TestNode): string[] =>
  node.node.notes.filter(({ level }) => level !== "info").map(({ message }) => message);

function stop({ world, others }: ReturnType<typeof ring>) {
  for (const { node } of others) {
    node.staysDown = true;
    world.world.crash(node, "all");
  }
}

test("who was down for longer than anybody waits takes nobody for gone when it is back", () => {
  const made = ring(5_000);
  const { world, asking, others } = made;
  const before = successorsOf(asking);
  stop(made);
  world.pass(1_500);
  asking.node.staysDown = true;
  world.world.crash(asking.node, "all");
  world.pass(20_000);
  for (const { node } of [asking, ...others]) {
    node.staysDown = false;
    world.world.start(node);
  }
  world.pass(3_000);
  assert.deepEqual(
    saidBy(asking).filter((message) => message.includes("taken for gone")),
    [],
  );
  assert.deepEqual(successorsOf(asking), before);
});

test("a neighbour for which nothing more may wait is asked later, and no handler throws for it", () => {
  const made = ring(Number.POSITIVE_INFINITY);
  const { world, asking, others } = made;
  const before = successorsOf(asking);
  stop(made);
  for (const other of ["b", "c"]) asking.value("talker.run", fill, other);
  world.pass(10_000);
  assert.equal(asking.kernel.counters.failures, 0);
  for (const { node } of others) {
    node.staysDown = false;
    world.world.start(node);
  }
  world.pass(20_000);
  assert.deepEqual(successorsOf(asking), before);
  assert.equal(asking.kernel.counters.failures, 0);
});
