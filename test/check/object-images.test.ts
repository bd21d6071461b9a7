/**
 * Goal: a search can put a node's live objects into any state that it has seen, and turns then do what they did before. Method: the
 * heap's random programs run with jumps between their states; each state is compared with what was recorded, and with what the heap's
 * own log recovers.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type Image, ObjectImages } from "#maceken/check/node/object-images.js";
import { generate } from "../heap/torture/generate.ts";
import { features } from "../heap/torture/features.ts";
import { difference } from "../heap/torture/graph-record.ts";
import { MemoryLog } from "../heap/torture/memory-log.ts";
import { textOf } from "../heap/torture/program.ts";
import { takeShared } from "../heap/torture/prototypes.ts";
import { Defect, Side } from "../heap/torture/side.ts";
import { Random } from "../lib/random.ts";

interface Moment {
  readonly images: readonly Image[];
  readonly key: string;
  readonly tokens: readonly unknown[];
  readonly trace: readonly unknown[];
}

function jumpAbout(seed: number): void {
  const program = generate(seed, features);
  const text = textOf(program);
  const side = Side.persistent(text);
  const log = new MemoryLog();
  const objects = new ObjectImages(side.root, new Map(), true);
  const run = (turn: number): Moment => {
    objects.leave();
    log.heap.begin();
    if (turn < 0) log.heap.plant(side.root);
    try {
      if (turn >= 0) side.run(turn);
      log.commit();
    } catch (error) {
      if (error instanceof Defect) throw error;
      log.heap.undo();
    }
    takeShared();
    // A node keeps no aliases outside of its state.
    side.held = [];
    const key: number[] = [];
    return { images: objects.take(key), key: key.join(), tokens: side.look().tokens, trace: side.trace };
  };
  const same = (one: readonly unknown[], other: readonly unknown[], what: string): void =>
    assert.equal(difference(one, other), undefined, `seed ${seed}, ${what}`);

  const moments = [run(-1), ...program.turns.map((_, turn) => run(turn))];
  const recovered = Side.persistent(text);
  recovered.useRoot(log.recovered(log.patches.length, false).heap.root as Record<string, unknown>);
  const random = new Random(seed);
  for (let jump = 0; jump < 2 * moments.length; jump++) {
    const turn = random.below(program.turns.length);
    objects.show(moments[turn]!.images);
    same(side.look().tokens, moments[turn]!.tokens, `back before turn ${turn}`);
    const [again, first] = [run(turn), moments[turn + 1]!];
    same(again.trace, first.trace, `what turn ${turn} sees the second time`);
    same(again.tokens, first.tokens, `after turn ${turn} has run again`);
    assert.equal(again.key, first.key, `seed ${seed}, the form after turn ${turn}`);
    // A state that is not on the way.
    run(random.below(program.turns.length));
  }
  objects.show(moments.at(-1)!.images);
  log.beginSnapshot();
  log.slices(1_000, Infinity);
  same(side.look().tokens, recovered.record.tokens, "the last state and what the log has");
  recovered.useRoot(log.recovered(log.patches.length, true).heap.root as Record<string, unknown>);
  same(side.record.tokens, recovered.record.tokens, "the last state and its snapshot");
}

test("random programs do the same after any jump between their states", () => {
  for (let seed = 1; seed <= 40; seed++) jumpAbout(seed);
});
