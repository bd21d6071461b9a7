/** Goal: a test reaches the keys of kinds with every method of a system, in one piece and in parts. Method: the help desk of test/keys. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type Messages, partOf, peerKeys, Service } from "#maceken/index.js";
import { always, call, simulate, world } from "#maceken/sim/sim.js";
import { repeatingTest } from "#maceken/testing/repeating-test.js";
import { startSystem } from "#maceken/testing/testing.js";
import { deskApp, type Org, startDesk, type Ticket } from "../keys/desk.ts";

class Caller extends Service {
  static readonly messages: Messages<Caller> = { close: true };
  close(org: string, id: string) {
    return peerKeys<ReturnType<typeof deskApp>>("desk").tickets(org, id).set("closed");
  }
}

for (const parts of [1, 4])
  test(`read, inspect and sent take a key, whoever has sent to it, in ${parts} part(s)`, async () => {
    const other = app({ version: 1 }).service("caller", () => new Caller());
    await using system = await startSystem({ desk: deskApp(), other }, { parts: { desk: parts } });
    await system.client("desk/orgs")("a@b").signUp();
    await system.client("desk/orgs")("a@b").open("printer");
    await system.client("desk/tickets")("a@b", "1").tag("urgent");
    await system.client("other/caller").close("a@b", "1");
    assert.equal(system.read("desk/tickets")("a@b", "1")?.status, "closed");
    assert.match(system.inspect("desk/tickets")("a@b", "1"), /title: "printer"/);
    assert.throws(() => system.inspect("desk/tickets")("a@b", "2"), { message: /"orgs\/a@b\/tickets\/2"/ });
    assert.deepEqual(system.sent("desk/tickets")("a@b", "1"), [
      { from: "desk", method: "create", args: ["printer", 0] },
      { from: "client", method: "tag", args: ["urgent"] },
      { from: "other", method: "set", args: ["closed"] },
    ]);
    // @ts-expect-error no such kind
    assert.throws(() => system.client("desk/ticket"), { message: /did you mean tickets/ });
    // @ts-expect-error a ticket has two parameters
    assert.throws(() => system.read("desk/tickets")("a@b"), { code: "MK_ADDRESS_INVALID" });
  });

test("crash and move hit only the part of the first parameter", async () => {
  await using desk = await startDesk(4);
  const { system, org } = desk;
  const [hit, spared] = [1, 2].map((part) => [..."abcdefghijklmnop"].find((name) => partOf(name, 4) === part)!) as [
    string,
    string,
  ];
  const read = system.read("desk/orgs");
  for (const name of [hit, spared]) await org(name).signUp();
  for (const restart of [() => system.move("desk", hit), async () => system.crash("desk", { key: hit })]) {
    const before = [read(hit), read(spared)];
    await restart();
    await system.advance("2 s");
    assert.deepEqual([read(hit) === before[0], read(spared) === before[1]], [false, true]);
  }
});

test("the fakes of a kind's effects are typed", async () => {
  const effects = { desk: { mail: (text: number) => `${text}` } };
  // @ts-expect-error the effect takes a text
  await using system = await startSystem({ desk: deskApp() }, { effects });
  await system.client("desk/orgs")("acme").signUp();
  assert.equal(await system.client("desk/orgs")("acme").leave(), "left");
});

test("during an erasure its keys are gone, and a call that waits for it is no failure and is sent once", async () => {
  const nodes = { desk: deskApp() };
  await using system = await startSystem<typeof nodes>(world({ nodes }));
  const acme = system.client("desk/orgs")("acme");
  await acme.signUp();
  await acme.openMany(201);
  const answers = [acme.leave(), acme.signUp(), system.client("desk/orgs")("other").signUp()];
  await system.waitUntil(() => system.read("desk/orgs")("acme") === undefined);
  assert.equal(system.read("desk/tickets")("acme", "99"), undefined);
  await Promise.all(answers);
  const methods = system
    .sent("desk/orgs")("acme")
    .map(({ method }) => method);
  assert.deepEqual(methods, ["signUp", "openMany", "leave", "signUp"]);
});

test("a failed simulation shows keys as paths, and its test calls kinds", async () => {
  const org = call<typeof Org>("desk/orgs")("a@b");
  const definition = world({
    nodes: { desk: { app: deskApp(), parts: 2 } },
    clients: { ann: [org.signUp(), org.open("printer")] },
    properties: [always("no tickets", (view) => view.services<Ticket>("tickets").length === 0)],
  });
  const { violation } = await simulate(definition, { seeds: 1, faults: [] });
  const trace = violation!.trace.map(({ what }) => what).join("\n");
  assert.match(trace, /orgs\/a@b\/tickets\/1\.create by itself/);
  assert.doesNotMatch(trace, /\.--/);
  assert.match(
    await repeatingTest(definition, violation!, "desk.ts", {}),
    /client\("desk\/orgs"\)\("a@b"\)\.open\("printer"\)/,
  );
});
