/**
 * Goal: of a class with very many instances, those that are recovered are what was stored, to the bit, and go on as any others; no code of the
 * program runs for it. Method: classes with more properties than an object has room for at first, none, a subclass, and accessors behind fields of
 * the same name; recovered twice, with turns between that change, add and delete properties, one of them undone.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { exactText } from "../lib/exact.ts";
import { HeapHarness } from "../lib/heap-harness.ts";

class Point {
  x: number;
  y = "text";
  constructor(x: number) {
    this.x = x;
  }
  far(): boolean {
    return this.x > 500;
  }
}
class Place extends Point {
  readonly next: Point | null;
  constructor(x: number, next: Point | null) {
    super(x);
    this.next = next;
  }
}
class Nothing {}
class Wide {
  [key: string]: unknown;
  constructor(seed: number) {
    for (let i = 0; i < 30; i++) this[`field${i}`] = i % 3 === 0 ? seed + i : i % 3 === 1 ? seed / 7 : `${i}`;
  }
}

const count = 1_000;

test("very many instances of a class are recovered as they were, and go on", () => {
  const born = Array.from({ length: count }, (_, i) => new Point(i));
  let harness = HeapHarness.planted({
    all: [
      born,
      born.map((point, i) => new Place(i / 2, point)),
      born.map(() => new Nothing()),
      born.map((_, i) => new Wide(i)),
    ],
  });
  for (let run = 0; run < 2; run++) {
    const before = exactText(harness.root);
    harness = run === 0 ? harness.recovered() : harness.recoveredFromSnapshot(64 * 1024, () => {});
    assert.equal(exactText(harness.root), before);
    const [points, places, nothings, wides] = harness.root["all"] as [Point[], Place[], Nothing[], Wide[]];
    for (const [list, Class] of [
      [points, Point],
      [places, Place],
      [nothings, Nothing],
      [wides, Wide],
    ] as const) {
      for (const each of list) assert.ok(each.constructor === Class && Object.getPrototypeOf(each) === Class.prototype);
    }
    assert.deepEqual([points[1]!.far(), places[count - 1]!.next === points[count - 1]], [false, true]);
    const change = (): void => {
      for (let i = 0; i < count; i += 7) {
        points[i]!.x += 0.5;
        (points[i] as unknown as Record<string, unknown>)[`run${run}`] = i;
        delete wides[i]!["field3"];
        wides[i]!["field4"] = points[i];
      }
    };
    const kept = exactText(harness.root);
    harness.undone(change);
    assert.equal(exactText(harness.root), kept);
    harness.turn(change);
  }
});

let calls = 0;

class Guarded {
  get size(): number {
    return 0;
  }
  set size(_value: number) {
    calls++;
  }
  get fixed(): number {
    return 1;
  }
}

test("a field hides an accessor of the class: recovery calls none, and is not refused by one that cannot be set", () => {
  const list = Array.from({ length: count }, (_, i) => {
    const each = new Guarded();
    for (const name of ["size", "fixed"])
      Object.defineProperty(each, name, { value: i, writable: true, enumerable: true, configurable: true });
    return each;
  });
  const harness = HeapHarness.planted({ list });
  calls = 0;
  const recovered = harness.recovered().root["list"] as Guarded[];
  assert.deepEqual([calls, recovered[count - 1]!.size, recovered[count - 1]!.fixed], [0, count - 1, count - 1]);
});
