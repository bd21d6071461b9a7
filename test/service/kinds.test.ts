/** Goal: the keys of kinds are declared, named and reached in one way from everywhere. Method: declarations, and simulated nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isAddress } from "#maceken/base/address.js";
import { partOfName } from "#maceken/base/part.js";
import { formatName, keyOfName, nameOfPath, pathOfName } from "#maceken/base/service-key.js";
import { app, type Messages, partOf, peerKeys, ref, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import fc from "../lib/fast-check.ts";
import { deskApp, Org, outcomeOf, Reports, startDesk, Ticket } from "../keys/desk.ts";

test("each path has one name, which no key without a kind has, in the part of its first parameter", async () => {
  const text = fc.string({
    minLength: 1,
    maxLength: 40,
    unit: fc.constantFrom(".", "-", "a", "0", "/", "東", "\ud800"),
  });
  await fc.assert(
    fc.property(text, text, (org, id) => {
      const name = nameOfPath(["orgs", org, "tickets", id]);
      assert.deepEqual(pathOfName(name), ["orgs", org, "tickets", id]);
      assert.ok(isAddress(`desk/${name}`));
      assert.equal(keyOfName(name), undefined);
      assert.equal(partOfName(name, 64), partOf(org, 64));
    }),
    { numRuns: 2_000 },
  );
});

test("names are shown as their callers wrote them, and quoted where they could mislead", () => {
  assert.equal(formatName(nameOfPath(["orgs", "a@b", "tickets", "東"])), "orgs/a@b/tickets/東");
  assert.equal(formatName(nameOfPath(["orgs", "a/b\n\u202e"])), 'orgs/"a/b\\n\\u{202e}"');
});

test("wrong declarations are refused with their cause", () => {
  const orgs = app({ version: 1 }).keyed("orgs/:org", Org);
  for (const [declare, message] of [
    // @ts-expect-error the types refuse it too
    [() => orgs.keyed("orgs", Org), /is not a path/],
    // @ts-expect-error the types refuse it too
    [() => orgs.keyed("orgs/:org/a/:b/c/:d", Ticket), /is not a path/],
    // @ts-expect-error the types refuse it too
    [() => orgs.keyed("orgs/:name", Org), /name is taken/],
    // @ts-expect-error the types refuse it too
    [() => orgs.keyed("teams/:team/tickets/:id", Ticket), /has no owner teams/],
    [() => orgs.keyed("orgs/:name/tickets/:id", Ticket), /does not begin with the path of its owner/],
    // @ts-expect-error the types refuse it too
    [() => orgs.keyed("teams/:team", () => new Org("")), /not given a class/],
    // @ts-expect-error the types refuse it too
    [() => orgs.keyed("teams/:team", Org, { unnamed: true }), /no option "unnamed"/],
    [() => orgs.keyed("orgs/:org/tickets/:id", Ticket, { wasUnnamed: true }), /cannot have `wasUnnamed`/],
    [() => (orgs.keyed as Function)(() => new Org("")), /takes a path and a class/],
    // @ts-expect-error the types refuse it too
    [() => orgs.service("orgs", () => new Org("")), /name of a service/],
    [() => orgs.http({ basePath: "/orgs/v1" }), /begins like the base path/],
  ] as const)
    assert.throws(declare, { code: "MK_SERVICE_INVALID", message });
});

test("self has the parameters, and wrong ones are refused", async () => {
  await using desk = await startDesk();
  await desk.org("a@b").signUp();
  await desk.ticket("a@b", "東").create("title");
  const service = "orgs.--a.-40b.--tickets.--.-u6771";
  assert.deepEqual((await desk.ticket("a@b", "東").get()).self, {
    node: "desk",
    service,
    address: `desk/${service}`,
    key: "a@b",
    params: { org: "a@b", id: "東" },
  });
  for (const params of [["acme"], ["acme", ""], ["acme", 17], ["acme", "x".repeat(513)]])
    assert.throws(() => desk.ticket(...(params as [string, string])), { code: "MK_ADDRESS_INVALID" });
});

class Caller extends Service {
  static readonly messages: Messages<Caller> = { call: true, callUnnamed: true };
  call(node: string, kind: string, params: string[], method: string, ...args: unknown[]) {
    const kinds: Record<string, (...params: string[]) => any> = peerKeys(node);
    return kinds[kind]!(...params)[method](...args);
  }
  callUnnamed(key: string) {
    return ref<Cart>("shop", key).add("unnamed");
  }
}
const callerApp = app({ version: 1 }).service("caller", () => new Caller());

for (const parts of [1, 4])
  test(`a peer reaches a key without knowing its owner, in ${parts} part(s)`, async () => {
    await using system = await startSystem({ desk: deskApp(), other: callerApp }, { parts: { desk: parts } });
    const caller = system.client("other/caller");
    for (const org of ["a", "b@c", "d"]) {
      await caller.call("desk", "orgs", [org], "signUp");
      await caller.call("desk", "tickets", [org, "1"], "create", org);
      assert.equal((await system.client("desk/tickets")(org, "1").get()).title, org);
    }
    assert.equal(await outcomeOf(caller.call("desk", "invoices", ["a"], "get")), "MK_SERVICE_UNKNOWN");
    assert.equal(await outcomeOf(caller.call("desk", "tickets", ["a"], "get")), "MK_SERVICE_UNKNOWN");
  });

class Cart extends Service {
  static readonly messages: Messages<Cart> = { add: true };
  readonly items: string[] = [];
  readonly customer: string;
  constructor(customer: string) {
    super();
    this.customer = customer;
  }
  add(item: string) {
    return this.items.push(item);
  }
}

test("a kind with wasUnnamed has its keys under both addresses, and no key is a named service", async () => {
  const base = (version: number) => app({ version }).service("stats", () => new Cart(""));
  await using system = await startSystem({
    shop: base(1).keyed("carts/:customer", Cart, { wasUnnamed: true }),
    other: callerApp,
  });
  const caller = system.client("other/caller");
  await caller.callUnnamed("a@b");
  await assert.rejects(system.upgrade("shop", base(2).keyed("carts/:customer", Cart)), {
    message: /keys without a kind, such as a@b/,
  });
  const upgraded = await system.upgrade("shop", base(2).keyed("carts/:customer", Cart, { wasUnnamed: true }));
  assert.equal(await upgraded.client("shop/carts")("a@b").add("kind"), 2);
  assert.equal(await caller.call("shop", "carts", ["a@b"], "add", "peer"), 3);
  assert.equal(await caller.callUnnamed("a@b"), 4);
  await upgraded.client("shop/carts")("stats").add("of a customer");
  assert.deepEqual(system.read("shop/stats").items, []);
});

test("an app that has lost a kind with keys does not start", async () => {
  await using desk = await startDesk();
  await desk.org("acme").open("stays");
  const without = app({ version: 2 })
    .service("reports", () => new Reports())
    .keyed("orgs/:org", Org);
  await assert.rejects(desk.system.upgrade("desk", without), {
    code: "MK_APP_INVALID",
    message: /keys of orgs\/:org\/tickets\/:id, such as orgs\/acme\/tickets\/1/,
  });
});
