/**
 * Goal: no confirmed write is lost or doubled when processes are terminated under load. Method: clients repeat each request
 * with its idempotency key until it is confirmed. At the end, the books must have exactly the confirmed entries, in order.
 */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Random } from "../../lib/random.ts";
import { seed } from "../../lib/seed.ts";
import { until } from "../../lib/until.ts";
import { enterProject, maceken, node, ownerOf, post, runBooks, startBooks } from "./machine.ts";

const random = new Random(seed);

enterProject();
const bookCount = 8;
const fillerBytes = 200_000;
const backoffMs = 100;
/** Wine may keep the connection to a killed process open, so a client must not wait for it to break. */
const timeoutMs = 5_000;

/** One client for each book. The entries of a book are copied into the next one. */
class Load {
  readonly #confirmed = Array.from({ length: bookCount }, (): string[] => []);
  #isEnding = false;
  #repeated = 0;
  #lastError: unknown;
  readonly #clients = this.#confirmed.map((_, book) => this.#write(book));

  /** Waits until each client has got some more confirmations. */
  async progresses(): Promise<void> {
    const goals = this.#confirmed.map(({ length }) => length + 3 + random.below(6));
    const isReached = (): boolean => this.#confirmed.every(({ length }, book) => length >= goals[book]!);
    await until("more confirmations", isReached, () => `${this.#lastError}`);
  }

  async stop(): Promise<void> {
    this.#isEnding = true;
    await Promise.all(this.#clients);
  }

  async audit(t: TestContext): Promise<void> {
    for (const [book, entries] of this.#confirmed.entries())
      assert.deepEqual(await post(`books/b${book}/read`, []), { entries, copies: this.#confirmed.at(book - 1) });
    assert.ok(this.#repeated > 0, "the kills have interrupted requests");
    t.diagnostic(`${this.#confirmed.flat().length} confirmed entries, of which ${this.#repeated} were sent again`);
  }

  async #write(book: number): Promise<void> {
    for (let count = 0; !this.#isEnding; count++) {
      const entry = `${book}-${count}`;
      const args = [entry, `b${(book + 1) % bookCount}`, fillerBytes];
      let tries = 0;
      await until(`the confirmation of ${entry}`, async () => {
        tries++;
        try {
          await post(`books/b${book}/enter`, args, { key: entry, timeoutMs });
          return true;
        } catch (error) {
          this.#lastError = error;
          return delay(backoffMs, false);
        }
      });
      if (tries > 1) this.#repeated++;
      this.#confirmed[book]!.push(entry);
    }
  }
}

/** `kill` ends some process, and starts again what does not come back by itself. */
async function campaign(t: TestContext, kills: number, kill: (round: number) => Promise<void>): Promise<void> {
  const load = new Load();
  try {
    for (let round = 0; round < kills; round++) {
      await load.progresses();
      await kill(round);
    }
    await load.progresses();
  } finally {
    await load.stop();
  }
  await load.audit(t);
}

test("a node that is killed 10 times under load, and 3 times while it starts", async (t) => {
  let books = await startBooks("whole");
  let startMs = 0;
  await campaign(t, 10, async (round) => {
    await books.kill();
    if (round % 3 === 2) {
      const starting = node(runBooks("whole"));
      await delay(startMs * (0.5 + random.fraction() / 2));
      await starting.kill();
    }
    const begunMs = performance.now();
    books = await startBooks("whole");
    startMs = performance.now() - begunMs;
  });
  await books.kill();
  assert.match(readdirSync("whole").join(" "), /snapshot/);
  await maceken("verify", "whole").ends();
});

test("a node in two parts, whose parts are killed 6 times and whose parent twice", async (t) => {
  let books = await startBooks("parts", "--parts", "2");
  await campaign(t, 8, async (round) => {
    if (round % 4 === 3) {
      await books.kill();
      books = await startBooks("parts", "--parts", "2");
      return;
    }
    const part = join("parts", `part-${round % 2}`);
    const killed = ownerOf(part);
    process.kill(killed, "SIGKILL");
    await until("a new process of the part", () => ![0, killed].includes(ownerOf(part)));
  });
  await books.kill();
  await maceken("verify", "parts").ends();
});
