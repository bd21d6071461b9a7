/**
 * Goal: what the store in PostgreSQL calls durable is on both machines, in order and once, and only its one owner can write (K1, K7).
 * Method: a real primary with a synchronous replica. Waits for the replica are cancelled and connections ended in every way that makes a server
 * acknowledge, or show, what only one machine has; in the end the primary is lost.
 */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import pg from "pg";
import { claimLog, findLogId, withSession, type Claimed } from "#maceken/database/claim.js";
import { layOut } from "#maceken/database/working-copy.js";
import { parseLogUrl, type LogUrl } from "#maceken/database/log-url.js";
import { PostgresStore } from "#maceken/database/postgres-store.js";
import type { FileChange } from "#maceken/log/disk/mirrored-disk.js";
import { generator } from "../lib/random.ts";
import type { PostgresPair } from "../lib/postgres.ts";
import { until } from "../lib/until.ts";

let pair: PostgresPair;
let url: LogUrl;
let operator: pg.Pool;
const folder = mkdtempSync(join(tmpdir(), "maceken-store-"));

const claim = (node: string, waitMs = 60_000): Promise<Claimed> =>
  withSession(url, performance.now() + waitMs, async (session) => {
    await findLogId(session, url, node);
    // The owners here have no beats: they count as silent at once.
    await session.query("UPDATE maceken_nodes SET lease_ms = 0 WHERE node = $1", [node], 60_000);
    return claimLog(session, url, node, performance.now() + waitMs);
  });

const letters = (text: string): Uint8Array => new TextEncoder().encode(text);
const write = (name: string, position: number, text: string): FileChange => ({
  kind: "write",
  name,
  position,
  bytes: letters(text),
});

class Owner {
  readonly claimed: Claimed;
  readonly store: PostgresStore;
  failure: unknown;

  constructor(claimed: Claimed, files: ReadonlyMap<string, string> = new Map()) {
    this.claimed = claimed;
    this.store = new PostgresStore(url, claimed, files, (error) => (this.failure = error));
  }

  /** Resolves when it is durable, with whether another owner has taken over. */
  commit(...changes: FileChange[]): Promise<boolean> {
    return new Promise((resolve) => this.store.commit(changes, resolve));
  }

  /** Whether the server works on a commit of this owner, or waits for its replica. */
  async isWaiting(): Promise<boolean> {
    const text = "SELECT FROM pg_stat_activity WHERE application_name = $1 AND wait_event = 'SyncRep'";
    return (await operator.query(text, [this.claimed.owner])).rowCount === 1;
  }

  async end(how: "cancel" | "terminate"): Promise<void> {
    const text = `SELECT pg_${how}_backend(pid) FROM pg_stat_activity WHERE application_name = $1`;
    await operator.query(text, [this.claimed.owner]);
  }
}

async function filesOf(node: string): Promise<Record<string, string>> {
  const directory = mkdtempSync(join(folder, "files-"));
  const { sizes } = await withSession(url, 0, (session) => layOut(session, node, directory));
  return Object.fromEntries([...sizes.keys()].map((name) => [name, readFileSync(join(directory, name), "utf8")]));
}

/** The last test leaves the replica as the only server. */
export function testCommits(servers: () => PostgresPair): void {
  before(() => {
    pair = servers();
    url = parseLogUrl(pair.url);
    operator = new pg.Pool({ connectionString: pair.primary.url }).on("error", () => {});
  });
  after(async () => {
    await operator?.end();
    rmSync(folder, { recursive: true });
  });

  test("has the files as they were after the last commit, and the content of removed ones goes", async () => {
    const owner = new Owner(await claim("files"));
    await owner.commit(write("a", 0, "one"), write("a", 3, "two"), write("b", 2, "gap"), write("gone", 0, "x"));
    await owner.commit({ kind: "rename", name: "a", to: "b" }, write("b", 6, "three"), {
      kind: "remove",
      name: "gone",
    });
    await owner.commit({ kind: "rename", name: "b", to: "c" }, write("b", 0, "new"), write("b", 1, "E"));
    const long = "ä".repeat(400_000);
    await owner.commit(write("long", 0, long));
    assert.deepEqual(await filesOf("files"), { b: "nEw", c: "onetwothree", long });
    // A log repeats itself, as this does, and every commit waits until it is on two disks.
    const stored = "SELECT sum(pg_column_size(bytes))::int AS bytes FROM maceken_pieces WHERE node = 'files'";
    assert.ok((await operator.query(stored)).rows[0].bytes < 100_000, "the content is compressed");
    const pieces = "SELECT DISTINCT file FROM maceken_pieces WHERE node = 'files'";
    await until("only three files have content", async () => (await operator.query(pieces)).rowCount === 3);
    const again = new Owner(await claim("files"));
    assert.equal(again.claimed.seq, 4);
  });

  test("lets nobody write but the last who has claimed it", async () => {
    const former = new Owner(await claim("fence"));
    assert.equal(await former.commit(write("a", 0, "former")), false);
    const later = new Owner(await claim("fence"), new Map([["a", "1.0"]]));
    assert.equal(await former.commit(write("a", 0, "lost")), true);
    assert.equal(await later.commit(write("a", 0, "later!")), false);
    assert.deepEqual(await filesOf("fence"), { a: "later!" });
  });

  test("believes no success that the server warns about, and no row that is only visible", async () => {
    const owner = new Owner(await claim("doubt"));
    let text = "";
    for (const how of ["cancel", "terminate"] as const) {
      pair.replica.signal("SIGSTOP");
      let isDurable = false;
      const committed = owner.commit(write("a", text.length, how)).then(() => (isDurable = true));
      text += how;
      for (let times = 0; times < 2; times++) {
        await until("the commit waits for the replica", () => owner.isWaiting());
        await owner.end(how);
      }
      const { rows } = await operator.query("SELECT seq FROM maceken_nodes WHERE node = 'doubt'");
      assert.equal(Number(rows[0]!.seq), how === "cancel" ? 1 : 2, "the row shows the commit");
      await until("it is asked for again", () => owner.isWaiting());
      assert.equal(isDurable, false, `${how}: only one machine has it`);
      pair.replica.signal("SIGCONT");
      await committed;
    }
    assert.deepEqual(await filesOf("doubt"), { a: text });
  });

  test("notices that the database was set back to a time before its owner, and nobody continues from there unasked", async () => {
    const owner = new Owner(await claim("past"));
    await owner.commit(write("a", 0, "a"));
    await operator.query("UPDATE maceken_nodes SET epoch = epoch - 1, owner = 'former', seq = 0 WHERE node = 'past'");
    void owner.commit(write("a", 1, "b"));
    await until(
      "the owner gives up",
      () => (owner.failure as { code?: string } | undefined)?.code === "MK_LOG_ROLLED_BACK",
    );
    await assert.rejects(claim("past"), { code: "MK_LOG_ROLLED_BACK" });
  });

  test("commits each change once, whatever becomes of its connections", async () => {
    const owner = new Owner(await claim("storm"));
    const random = generator(7);
    let isOver = false;
    const storm = (async () => {
      for (let times = 0; times < 12; times++) {
        await delay(random(150));
        await owner.end(random(2) === 0 ? "cancel" : "terminate");
      }
      isOver = true;
    })();
    let text = "";
    for (let at = 0; !isOver; at++) {
      assert.equal(await owner.commit(write("a", text.length, `${at} `)), false);
      text += `${at} `;
    }
    await storm;
    assert.deepEqual(await filesOf("storm"), { a: text });
    assert.equal(owner.failure, undefined);
  });

  test("waits, and refuses a new owner, while the server would acknowledge with one copy", async () => {
    const owner = new Owner(await claim("copies"));
    const names = async (text: string): Promise<void> => {
      await pair.primary.run(`ALTER SYSTEM SET synchronous_standby_names = '${text}'`, "SELECT pg_reload_conf()");
      await until("the setting holds", async () => {
        const { rows } = await operator.query("SHOW synchronous_standby_names");
        return rows[0]!.synchronous_standby_names === text;
      });
    };
    // As a failover manager does that prefers to go on with one machine.
    pair.replica.signal("SIGSTOP");
    let isDurable = false;
    const committed = owner.commit(write("a", 0, "a")).then(() => (isDurable = true));
    await until("the commit waits for the replica", () => owner.isWaiting());
    await delay(300);
    await names("");
    await until("the owner says why it waits", () => /synchronous_standby_names/.test(owner.store.trouble));
    assert.equal(isDurable, false);
    await assert.rejects(claim("another", 0), { code: "MK_LOG_ONE_COPY" });
    pair.replica.signal("SIGCONT");
    await names("*");
    await committed;
  });

  test("goes on with the replica when the primary is lost, with all that was acknowledged", async () => {
    const alone = parseLogUrl(`${pair.url}?copies=1`);
    url = alone;
    const owner = new Owner(await claim("failover"));
    await owner.commit(write("a", 0, "before "));
    pair.replica.signal("SIGSTOP");
    const unsent = owner.commit(write("a", 7, "unsent "));
    await until("the commit waits for the replica", () => owner.isWaiting());
    await owner.end("terminate");
    await pair.primary.stop("immediate");
    pair.replica.signal("SIGCONT");
    pair.replica.promote();
    assert.equal(await unsent, false);
    await owner.commit(write("a", 14, "after"));
    // The former primary comes back, and takes writes as if nothing had happened.
    await pair.primary.start();
    await pair.replica.run("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE '%@%'");
    await owner.commit(write("a", 19, "!"));
    // A server that needs longer than a tenth of a second to answer is not waited for.
    await until("the promoted server is read", async () => (await filesOf("failover"))["a"] === "before unsent after!");
    // An older state of the database, as after a failover to a replica that lagged behind.
    await pair.replica.run("UPDATE maceken_nodes SET seq = 1 WHERE node = 'failover'");
    void owner.commit(write("a", 20, "?"));
    await until(
      "the owner gives up",
      () => (owner.failure as { code?: string } | undefined)?.code === "MK_LOG_ROLLED_BACK",
    );
    await assert.rejects(claim("failover"), { code: "MK_LOG_ROLLED_BACK" }, "nobody goes on from there unasked");
  });
}
