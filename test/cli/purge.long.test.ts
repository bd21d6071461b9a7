/** Goal: as in purge.test.ts, for keys that are awake or asleep, and for nodes that are stopped or in parts. Method: purged-clinic.ts. */
import { test } from "node:test";
import { firstSeedOf } from "../lib/seed.ts";
import { PurgedClinic } from "./purged-clinic.ts";
import { findPostgres, PostgresServer } from "../lib/postgres.ts";

let seed = firstSeedOf(8);
for (const parts of [1, 2])
  for (const sleeps of [false, true])
    for (const isStopped of [false, true]) {
      const trial = { seed: ++seed, parts, sleeps, isStopped };
      test(`a purge removes or names every copy: ${JSON.stringify(trial)}`, () => new PurgedClinic(trial).judge());
    }

test("a purge removes or names every copy of a log in a database", {
  skip: findPostgres() === undefined,
}, async (t) => {
  const server = await PostgresServer.create({ fsync: "off" });
  t.after(() => server.remove());
  await new PurgedClinic({ seed, sleeps: true, log: `${server.url}?copies=1` }).judge();
});
