/** Goal and method: those of orders.test.ts, with three parts or three machines, and more faults. */
import { test } from "node:test";
import { directoryWorld } from "./directory.ts";
import { machinesWorld } from "./machines.ts";
import { search } from "./search.ts";

for (const old of ["current", "none"] as const)
  test(`three parts in a directory, with four faults; the old parent: ${old}`, (t) => {
    t.diagnostic(`${search(directoryWorld(3, old, 4))} states`);
  });

for (const [olds, news, faults] of [
  [1, 1, 2],
  [2, 1, 1],
  [1, 2, 0],
] as const)
  test(`${olds} old and ${news} new machines, with faults: ${faults}`, (t) => {
    t.diagnostic(`${search(machinesWorld(olds, news, faults))} states`);
  });
