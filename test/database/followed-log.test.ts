/**
 * Goal: a standby reads everything again when the database is not a continuation of what it has read. Method: the answers of the database are made up.
 * A failover that a standby misses is among the faults of `sim/replicated-logs`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FollowedLog, HistoryChanged } from "#maceken/database/followed-log.js";
import { parseLogUrl } from "#maceken/database/log-url.js";
import { nodePorts } from "#maceken/database/node-ports.js";
import type { DatabaseClient } from "#maceken/database/ports.js";

test("a backup that is put back while a standby is connected is noticed", async () => {
  let seq = 7;
  const rowsOf = (text: string): object[] => {
    // The tables are others, and the server is the same.
    if (text.includes("pg_walfile_name")) return [{ file: "000000010000000000000001" }];
    if (text.includes("pg_is_in_recovery")) return [{ is_replica: false }];
    if (!text.startsWith("SELECT epoch, seq")) return [];
    return [
      { epoch: "1", seq: String(seq), beat: "1", lease_ms: 1_000, owner: "7@db1 word", lost: "0", is_careful: true },
    ];
  };
  const client = {
    connect: async () => {},
    query: async ({ text }: { readonly text: string }) => ({ rows: rowsOf(text), rowCount: 0 }),
    on() {},
    end: async () => {},
  } as unknown as DatabaseClient;
  const url = parseLogUrl("postgres://db1/app", { ...nodePorts, client: () => client, clear() {} });
  const followed = new FollowedLog({ url, node: "bank", id: "1", untilMs: 0, directory: "nowhere" });
  assert.equal((await followed.poll())?.seq, 7);
  seq = 8;
  assert.equal((await followed.poll())?.seq, 8);
  seq = 5;
  await assert.rejects(followed.poll(), HistoryChanged);
});
