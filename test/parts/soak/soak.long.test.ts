/**
 * Goal: each key of a node in parts gets each message once and in order, whatever happens to processes, machines and the database. Method: a sample of
 * `npm run parts`, with each of its faults.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { findPostgres } from "../../lib/postgres.ts";
import { soak } from "./run.ts";

const isHere = process.platform === "linux" && (findPostgres() !== undefined || process.env["CI"] !== undefined);

test("kills, moves, a deployment and a failover of the database lose and double nothing", {
  skip: !isHere && "this needs Linux and PostgreSQL",
}, async (context) => {
  const { violations, happened, clients, folder } = await soak({
    minutes: 0,
    seed: 1,
    parts: 2,
    perSecond: 40,
    loopback: false,
    plant: false,
    onEvent: (text) => context.diagnostic(text),
  });
  assert.deepEqual(violations, [], folder);
  assert.equal(new Set(happened.map(({ fault }) => fault)).size, 7);
  assert.ok(clients.confirmed > 0);
});
