/**
 * Goal: the watchdog never takes an idle node for one that is in a turn. Method: a kernel whose keys sleep reports its turns to the real
 * stopwatch, and the test counts the beginnings and ends that reach the watchdog.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { TurnStopwatch } from "#maceken/node/watching/turn-stopwatch.js";
import type { Watchdog } from "#maceken/node/watching/watchdog.js";
import { at, logsFrom, VersionedNode } from "./versions.ts";

const listing = (row: string): string => `static lists = { all: list((order) => ({ row: ${row} })) };`;

for (const [what, before, after] of [
  ["a new list", "", listing("order.id")],
  ["a changed list", listing("order.id"), listing("[order.id]")],
  ["an upgrade", "", logsFrom],
  ["an upgrade with a new list", "", `${logsFrom} ${listing("order.id")}`],
] as const)
  test(`every turn ends for the watchdog when ${what} wakes sleeping keys`, () => {
    const counts = { begun: 0, ended: 0 };
    const watchdog = { begins: () => counts.begun++, ends: () => counts.ended++ } as unknown as Watchdog;
    const watch = new TurnStopwatch({ slowTurnMs: 0, watchdog, onNote: () => {} });
    const setting = { watch, audit: "off" } as const;
    const shop = new VersionedNode(before, true, setting);
    for (const id of ["1", "2", "3"]) shop.call(id, "make");
    const begunBefore = counts.begun;
    assert.equal(shop.deploy(at(2, after)), undefined);
    assert.ok(counts.begun > begunBefore);
    assert.equal(counts.ended, counts.begun);
  });
