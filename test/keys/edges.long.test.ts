/**
 * Goal: callers outside reach keys of kinds in a node in parts, and while `maceken dev` runs an app that is edited.
 * Method: four real parts in this process, and the published command.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { browserClient } from "#maceken/browser/browser.js";
import { app, type AskedMessage, partOf } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { listened, shows } from "../browser/live-harness.ts";
import { call, Folder } from "../lib/harness.ts";
import { freePorts } from "../lib/free-ports.ts";
import { scratchDirectory } from "../lib/scratch.ts";
import { upTo } from "../lib/services.ts";
import { keyIn } from "../cluster/carts.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { deskApp, effects, Org } from "./desk.ts";

test("each part passes calls and live queries to the part of the key's first parameter", async (t) => {
  const data = scratchDirectory("parts");
  const authenticate = (request: Request, { key = "staff" }: AskedMessage) =>
    request.headers.get("x-org") === encodeURIComponent(key) ? key : undefined;
  const desk = deskApp().http({ authenticate, openapi: { public: true } });
  const parts = [];
  for (const part of ["0/4", "1/4", "2/4", "3/4"] as const)
    parts.push((await started(desk, { name: "desk", part, data, http: anyPort })).node);
  const urls = parts.map(({ address }) => `http://127.0.0.1:${address.http!.port}`);
  const pageOf = (org: string, url: string) =>
    browserClient<typeof desk>(url, { headers: { "x-org": encodeURIComponent(org) } });
  const everywhere = listened(t, pageOf("staff", urls[3]!).reports.tickets.live("open"));
  const id = "語".repeat(512);
  for (const [index, part] of parts.entries()) {
    const org = keyIn(index, 4, "Müller/");
    const url = urls[(index + 1) % 4]!;
    const api = pageOf(org, url);
    const open = listened(t, api.orgs(org).tickets.live("open"));
    await shows(open, "MK_NO_SUCH_KEY");
    await api.orgs(org).signUp();
    await api.tickets(org, id).create("printer");
    assert.deepEqual(open.now().value, { rows: [{ id, title: "printer" }], total: 1 });
    await shows(everywhere, { rows: [`${org}/${id}`], total: 1 });
    const metrics = await nodeInternals(part).http.ownMetrics();
    assert.match(metrics, /^maceken_turn_seconds_count\{.*handler="tickets\.create".*\} 1$/m);
    await assert.rejects(pageOf("other", url).tickets(org, id).get(), { status: 401 });
    await assert.rejects(api.orgs(org).tickets("open", { after: "forged" }), { status: 400 });
    await parts[(index + 2) % 4]!.client("orgs")(org).leave();
    await shows(open, "MK_NO_SUCH_KEY");
    await shows(everywhere, { rows: [], total: 0 });
  }
  const documents = await Promise.all(urls.map(async (url) => (await fetch(`${url}/openapi.json`)).text()));
  assert.equal(new Set(documents).size, 1);
  assert.match(documents[0]!, /"\/reports\/orgs".*"\/orgs\/\{org\}\/tickets\/\{id\}\/create"/);
});

class Plain extends Org {}

test("while parts differ in their kinds, a name that is a key to one and a path to the other is not forwarded", async () => {
  const data = scratchDirectory("parts");
  const before = app({ version: 1 }).keyed("plain/:key", Plain, { wasUnnamed: true }).outside(effects);
  const after = app({ version: 2 })
    .keyed("plain/:key", Plain, { wasUnnamed: true })
    .keyed("orgs/:org", Org)
    .outside(effects);
  const options = { name: "desk", data, onNote() {} };
  const { node: older } = await started(before, { ...options, part: "0/2" });
  const { node: newer } = await started(after, { ...options, part: "1/2" });
  /** An organisation whose path and whose name as a key both belong to this part. */
  const orgIn = (index: number) =>
    upTo(100)
      .map(String)
      .find((org) => partOf(org, 2) === index && partOf(`orgs.--${org}`, 2) === index)!;
  const refusal = { code: "MK_HELD_BACK", message: /being upgraded/ };
  await newer.client("orgs")(orgIn(1)).signUp();
  await assert.rejects(
    older
      .client("plain")(`orgs.--${orgIn(1)}`)
      .leave(),
    refusal,
  );
  await assert.rejects(newer.client("orgs")(orgIn(0)).signUp(), refusal);
  await older.client("plain")(orgIn(1)).signUp();
});

const shelves = `import { app, list, Service, type Messages } from "maceken";
export class Shop extends Service {
  static readonly messages: Messages<Shop> = { items: { readOnly: true }, open: { creates: true } };
  open() {}
  items() { return Item.lists.all().page().rows; }
}
export class Item extends Service {
  static readonly messages: Messages<Item> = { add: true, audit: { from: "peers" } };
  static readonly lists = { all: list((item: Item) => ({ row: item.count })) };
  count = 0;
  add(amount: number) { return (this.count += amount); }
  audit() {}
}
export default app({ version: 1 }).keyed("shops/:shop", Shop).keyed("shops/:shop/items/:id", Item);
`;

test("`maceken dev` prints calls of kinds that work in their order, and an edited list is rebuilt", async () => {
  const folder = new Folder();
  folder.write("shelves.ts", shelves);
  const [http, listen] = await freePorts(2);
  const dev = folder.start(["dev", "shelves.ts", "--http", `${http}`, "--listen", `${listen}`]);
  await dev.until(/\/items\/ID\/add\n/);
  const url = `http://localhost:${http}`;
  const answers = [];
  for (const [, args, path] of dev.stdout.matchAll(/^curl --json '(.*)' localhost:\d+(.*)$/gm))
    answers.push([path, (await call(url, path!, ...JSON.parse(args!))).body]);
  assert.deepEqual(answers, [
    ["/shops/SHOP/open", null],
    ["/shops/SHOP/items", []],
    ["/shops/SHOP/items/ID/add", 1],
  ]);
  folder.write("shelves.ts", shelves.replace("row: item.count", "row: [item.count]"));
  await dev.until(/ ready[\s\S]* ready/);
  assert.deepEqual(await call(url, "/shops/SHOP/items"), { status: 200, body: [[1]] });
  await dev.kill("SIGINT");
});
