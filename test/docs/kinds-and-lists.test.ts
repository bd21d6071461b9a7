/** Goal: the programs on the guide's pages about kinds, lists, selections and transactions do what the pages say. Method: their code, as it stands there, in simulated nodes. */
import assert from "node:assert/strict";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { startSystem } from "maceken/testing";
import { repository, writeFiles } from "../lib/consumer-project.ts";
import { modules, readDocument } from "../lib/markdown.ts";
import { scratchDirectory } from "../lib/scratch.ts";

const folder = scratchDirectory("kinds-and-lists");
writeFiles(folder, { "package.json": '{ "type": "module" }' });
mkdirSync(join(folder, "node_modules"));
symlinkSync(join(repository, "node_modules/zod"), join(folder, "node_modules/zod"));
for (const page of ["kinds", "lists", "select", "transactions"])
  for (const [name, { text }] of modules(readDocument(`docs/guide/${page}.md`)))
    writeFiles(folder, { [join(page, name)]: text });

/** The types of these programs are in the pages' text. */
type Untyped = any;

function moduleOf(path: string): Promise<Untyped> {
  return import(pathToFileURL(join(folder, `${path}.ts`)).href);
}

async function start(path: string, parts = 1): Promise<Untyped> {
  const { default: desk } = await moduleOf(path);
  return startSystem({ desk }, { parts: { desk: parts } } as Untyped);
}

test("the tickets of a customer who leaves are gone", async () => {
  await using system = await start("kinds/desk", 2);
  const acme = system.client("desk/orgs")("acme");
  await acme.signUp();
  const id = await acme.open("No sound");
  assert.equal(system.read("desk/tickets")("acme", id)?.title, "No sound");
  await acme.leave();
  await assert.rejects(system.client("desk/tickets")("acme", id).close(), { code: "MK_NO_SUCH_KEY" });
});

test("the table of expenses has the rows and the monthly sums of its filter", async () => {
  await using system = await start("select/expenses");
  const firm = system.client("desk/firms")("acme");
  await firm.signUp();
  for (const [id, day] of ["2029-12-31", "2030-01-05", "2030-01-20", "2030-02-01", "2030-02-02"].entries()) {
    const claim = { day, payee: id < 4 ? "Taxi" : "Hotel", note: "in Zürich", cents: 100 * id };
    await system.client("desk/expenses")("acme", `${id}`).file(claim);
  }
  const { rows, months } = await firm.table({ since: "2030-01-01", search: "tax zur" });
  assert.equal(rows.map(({ id }: Untyped) => id).join(), "3,2,1");
  assert.deepEqual(months, [
    { by: "2030-01", count: 2, sum: 300 },
    { by: "2030-02", count: 1, sum: 300 },
  ]);
});

test("a transfer changes both accounts or neither", async () => {
  await using system = await start("transactions/bank");
  const bank = system.client("desk/banks")("first");
  const [from, to] = [await bank.open(10), await bank.open(0)];
  await bank.transfer(from, to, 4);
  await assert.rejects(bank.transfer(from, "unknown", 4), { code: "MK_NO_SUCH_KEY" });
  await assert.rejects(bank.transfer(from, to, 7), /not enough money/);
  assert.deepEqual(await bank.accounts(), [
    { id: from, balance: 6 },
    { id: to, balance: 4 },
  ]);
});

test("one rule keeps each user within a tenant, and a key has no other URL", async () => {
  const { users } = await moduleOf("kinds/guarded");
  users.set("ann", { id: "ann", org: "acme" });
  users.set("ben", { id: "ben", org: "other" });
  await using system = await start("kinds/guarded");
  const post = (user: string, path: string, ...args: unknown[]): Promise<Response> => {
    const headers = { authorization: user, "content-type": "application/json" };
    return system.fetch(
      "desk",
      new Request(`http://desk${path}`, { method: "POST", headers, body: JSON.stringify(args) }),
    );
  };
  assert.equal((await post("ann", "/orgs/acme/open", "No sound")).status, 404);
  assert.equal((await post("ann", "/orgs/acme/signUp")).status, 200);
  assert.equal(await (await post("ann", "/orgs/acme/open", "No sound")).json(), "1");
  const path = "/orgs/acme/tickets/1/get";
  for (const stranger of ["ben", "nobody"]) assert.equal((await post(stranger, path)).status, 401);
  assert.deepEqual(await (await post("ann", path)).json(), { path: "acme/1", title: "No sound", isOpen: true });
  for (const spelling of ["/tickets/acme/1/get", "/orgs.--acme.--tickets.--1/get"])
    for (const user of ["ann", "ben", "nobody"]) assert.equal((await post(user, spelling)).status, 404, spelling);
  assert.equal((await post("ann", "/orgs/acme/tickets/2/create", "Not through its owner")).ok, false);
});

test("pages, a visit of a range and a global list agree with the keys, in parts", async () => {
  await using system = await start("lists/desk", 2);
  const org = system.client("desk/orgs");
  const acme = org("acme");
  for (let number = 1; number <= 30; number++) {
    await acme.open(`ticket ${number}`);
    await system.advance("1 s");
  }
  await org("other").open("not of acme");
  const ids = ({ rows }: { rows: { id: string }[] }): string[] => rows.map(({ id }) => id);
  const first = await acme.tickets("open");
  assert.deepEqual([first.total, first.rows.length, first.rows[0]], [30, 25, { id: "30", title: "ticket 30" }]);

  await acme.open("shifts no page");
  const second = await acme.tickets("open", first.next);
  assert.deepEqual([ids(second), second.next], [["5", "4", "3", "2", "1"], undefined]);
  const forged = await system.fetch("desk", new Request('http://desk/orgs/acme/tickets?args=["open","x"]'));
  assert.equal(forged.status, 400);

  await acme.closeOlder(system.read("desk/tickets")("acme", "4").openedAt);
  assert.deepEqual(ids(await acme.tickets("closed")), ["3", "2", "1"]);
  assert.deepEqual(await system.client("desk/admin").orgs(), { rows: ["acme", "other"] });
});
