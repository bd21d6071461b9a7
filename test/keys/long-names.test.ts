/**
 * Goal: long names travel between nodes of this version as any other, and never block a channel. Method: simulated
 * nodes. test/compatibility/keys.long.test.ts has the nodes of older releases.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, ref, Rejection, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";

const title = "Война и мир. ".repeat(39);

class Page extends Service {
  static readonly messages: Messages<Page> = { echo: true, refuse: true };
  got: unknown[] = [];
  echo(value: unknown) {
    this.got.push(value);
    return [this.turn.self.key, value];
  }
  refuse(page: unknown) {
    throw new Rejection("moved", { page });
  }
}

class Reader extends Service {
  static readonly messages: Messages<Reader> = { read: true, pad: true };
  async read() {
    const page = ref<Page>("wiki", title);
    void page.echo("sent");
    const [key, echoed] = await page.echo(page);
    try {
      await ref<Page>("wiki", "short").refuse(page);
    } catch (error) {
      return [key === title, echoed === page, ((error as Rejection).details as { page: unknown }).page === page];
    }
    return [];
  }
  async pad(bytes: number) {
    try {
      await ref<Page>("wiki", "界".repeat(512)).echo("x".repeat(bytes));
      return "ok";
    } catch (error) {
      return (error as { code: string }).code;
    }
  }
}

const apps = {
  wiki: app({ version: 1 }).keyed("pages/:key", Page as new (key: string) => Page, { wasUnnamed: true }),
  home: app({ version: 1 }).service("reader", () => new Reader()),
};

for (const parts of [1, 2])
  test(`a long name is an address, an argument, an answer and a detail of an error, over a crash, in ${parts} part(s)`, async () => {
    await using system = await startSystem(apps, { parts: { wiki: parts } });
    const heal = system.partition("home", "wiki");
    const answer = system.client("home/reader").read();
    await system.advance(100);
    system.crash("home", { downMs: 0 });
    heal();
    await system.advance("1 min");
    assert.deepEqual(await answer, [true, true, true]);
  });

test("a long name counts against the limit of a message, which would otherwise not fit into a frame", async () => {
  await using system = await startSystem(apps);
  const reader = system.client("home/reader");
  assert.equal(await reader.pad(16 * 1024 * 1024 - 100), "MK_TOO_LARGE");
  assert.equal(await reader.pad(1), "ok");
});
