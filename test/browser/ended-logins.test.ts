/** Goal: five seconds after its end, a login gets no live answers, and the others go on. Method: real nodes, streams and page clients. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { browserClient } from "#maceken/browser/browser.js";
import { app, Service } from "#maceken/index.js";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";
import { events, hears, listened, serve, shows } from "./live-harness.ts";

class Board extends Service<{}, { id: string; role: string }> {
  static readonly messages = { write: true, read: { readOnly: true } } as const;
  text = "welcome";

  constructor(_id: string) {
    super();
  }
  write(text: string) {
    this.text = text;
  }
  read() {
    return this.turn.sender.user!.role === "reader" ? this.text : "nothing";
  }
}

test("a login that has ended or lost its role gets no change, however it listens", async (t) => {
  const roles = new Map(["stays", "leaves", "demoted", "breaks"].map((id) => [id, "reader"]));
  const userOf = (id: string) => {
    if (roles.get(id) === "broken") throw new Error("the store of logins is down");
    return roles.has(id) ? { id, role: roles.get(id)! } : undefined;
  };
  const boards = app({ version: 1 })
    .keyed("boards/:id", Board)
    .http({
      authenticate: (request, asked) =>
        request.headers.has("x-framework") ? asked.native.user : userOf(request.headers.get("x-user")!),
    });
  const [whole, parts] = [await started(boards, { http: anyPort }), await started(boards, { http: anyPort, parts: 2 })];
  // As in Express, the framework finds the user once for each request.
  const mounted = await serve(t, (request, response) => {
    const id = String(request.headers["x-user"]);
    whole.node.middleware(
      Object.assign(request, { user: roles.get(id) === "broken" ? undefined : userOf(id) }),
      response,
    );
  });
  const ways = [
    [whole.url, {}],
    [parts.url, {}],
    [mounted, {}],
    [mounted, { "x-framework": "1" }],
  ] as const;
  const listeners = [];
  for (const [url, more] of ways)
    for (const id of roles.keys()) {
      const headers = { "x-user": id, ...more };
      const live = listened(t, browserClient<typeof boards>(url, { headers }).boards("a").read.live());
      const seen: unknown[] = [];
      t.after(live.subscribe(() => seen.push(live.now().value)));
      const stream = await events(t, `${url}/boards/a/read`, headers);
      await Promise.all([shows(live, "welcome"), hears(stream, "welcome")]);
      listeners.push({ id, live, seen, stream, usesNative: "x-framework" in more });
    }
  roles.set("demoted", "guest").set("breaks", "broken").delete("leaves");
  await delay(5_000);
  for (const { node } of [whole, parts]) await node.client("boards")("a").write("confidential");
  for (const { id, live, seen, stream, usesNative } of listeners) {
    if (id === "stays") await shows(live, "confidential");
    else if (id !== "breaks") await shows(live, id === "demoted" ? "nothing" : "MK_UNAUTHENTICATED");
    if (id === "stays" && !usesNative) await hears(stream, "confidential");
    else await until("the stream has ended", () => stream.isOver);
    if (id !== "stays") assert.doesNotMatch(seen.join() + stream.text, /confidential/);
  }
});
