/**
 * Goal: a page recovers from a function for `headers` that hangs, and never sends a call as another user for that.
 * Method: `maceken/browser` runs in Node with its real time limits, so the tests run side by side.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { until } from "../lib/until.ts";
import { desks } from "./desk.ts";
import { listened, run, shows } from "./live-harness.ts";

/** Each call of the function takes the next of `logins`, and the last one stays. */
async function open(logins: (string | Promise<string>)[]) {
  const { node, url } = await run(desks);
  const headers = async () => ({ "x-login": await (logins.length > 1 ? logins.shift()! : logins[0]!) });
  const { desk } = browserClient<typeof desks>(`${new URL(url).origin}/api`, { headers, deadlineMs: 100_000 });
  return { desk, placed: () => node.client("desk").take() };
}

const hung = new Promise<string>(() => {});

describe("A function for headers that hangs", { concurrency: true }, () => {
  it("is called again for a call", async () => {
    const { desk, placed } = await open([hung, "ann1"]);
    await desk.place("tea");
    assert.deepEqual(await placed(), ["tea for ann"]);
  });

  it("may still return after it was called again", async () => {
    const logins: (string | Promise<string>)[] = ["ann1", hung, hung];
    void logins.splice(
      1,
      0,
      until("the second call", () => logins.length === 1).then(() => "ann2"),
    );
    const { desk, placed } = await open(logins);
    await desk.echo();
    await desk.place("tea");
    assert.deepEqual(await placed(), ["tea for ann"]);
  });

  it("does not make a call run for the next user", async () => {
    const { desk, placed } = await open(["ann1", hung, "bob1"]);
    await desk.echo();
    await assert.rejects(desk.place("tea"), /the login has changed/);
    assert.deepEqual(await placed(), []);
  });

  for (const [what, logins] of Object.entries({ ticket: [hung, "ann1"], stream: ["ann1", hung, "ann1"] }))
    it(`is an outage of a live query that waits for its ${what}`, async (t) => {
      const { desk } = await open(logins);
      const live = listened(t, desk.echo.live(1));
      const outages: unknown[] = [];
      t.after(live.subscribe(() => outages.push(live.now().outage?.message)));
      await shows(live, [1]);
      assert.ok(outages.includes("`headers` has not returned"), `${outages}`);
    });
});
