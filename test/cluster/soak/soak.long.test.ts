/**
 * Goal: each key of a node in parts gets each message once and in order, and all parts end in one version, whatever happens to processes, machines,
 * deployments and the database. Method: a sample of `npm run campaign -- parts`, with each of its faults.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { findPostgres } from "../../lib/postgres.ts";
import { faults, soak } from "./run.ts";

const isLinux = process.platform === "linux";
const hasPostgres = findPostgres() !== undefined || process.env["CI"] !== undefined;

for (const storage of ["log", "directory"] as const)
  test(`with a ${storage}, kills, moves and interrupted deployments lose and double nothing`, {
    skip: !isLinux ? "this needs Linux" : storage === "log" && !hasPostgres && "PostgreSQL is not installed",
  }, async (context) => {
    const { violations, happened, clients, folder } = await soak({
      minutes: 0,
      seed: 1,
      parts: 2,
      perSecond: 40,
      maxPauseMs: 4_000,
      storage,
      strikes: ["SIGKILL new parent"],
      moments: ["mixed"],
      loopback: false,
      plant: false,
      onEvent: (text) => context.diagnostic(text),
    });
    assert.deepEqual(violations, [], folder);
    const expected = faults.filter((fault) => storage === "log" || fault !== "database failover");
    assert.deepEqual(new Set(happened.map(({ fault }) => fault)), new Set(expected));
    assert.ok(clients.confirmed > 0);
  });
