/**
 * Goal: the checker is sound for kinds, lists and erasing. Method: worlds of the help desk whose outcomes are known, the same worlds with
 * and without each reduction and in the simulator, and planted bugs.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KindOptions } from "maceken";
import {
  always,
  call,
  check,
  eventuallyAlways,
  linearizable,
  sometimes,
  world,
  type WorldOptions,
  type WorldView,
} from "#maceken/check/check.js";
import { app, list, type Messages, partOf, Service } from "#maceken/index.js";
import { simulate } from "#maceken/sim/sim.js";
import { deskApp, type Org, type Reports, type Ticket } from "../keys/desk.ts";
import { listMutants } from "../lists/list-mutants.ts";

const orgs = call<typeof Org>("desk/orgs");
const tickets = call<typeof Ticket>("desk/tickets");
const reports = call<Reports>("desk/reports");
/** This organisation is in part 1 of 2. */
const far = [..."abcdefgh"].find((name) => partOf(name, 2) === 1)!;
const listsAreRight = "the rows of lists equal their functions";

function deskWorld(parts: number, options: Omit<WorldOptions, "nodes">, ofTickets?: KindOptions) {
  return world({ nodes: { desk: { app: deskApp(1, ofTickets), parts } }, ...options });
}

const racing = {
  ann: [orgs(far).signUp(), orgs(far).open("one"), tickets(far, "1").set("late"), orgs(far).tickets("late")],
  ben: [orgs(far).leave(), orgs(far).signUp()],
  cy: [reports.tickets("late")],
};

/** Everything that clients and properties can see in a state. */
function formatView(view: WorldView): string {
  const answers = Object.keys(racing).map((client) =>
    view.answers(client).map(({ value, error }) => error?.message ?? value),
  );
  return JSON.stringify([answers, view.services<Ticket>("tickets").map(({ id, status }) => [id, status])]);
}

for (const parts of [1, 2])
  test(`sleep sets lose no state, and the simulator ends in none that is missed, in ${parts} part(s)`, async () => {
    const seen = new Set<string>();
    const noted = always("noted", (view) => seen.add(formatView(view)).size > 0);
    const reduced = await check(deskWorld(parts, { clients: racing, properties: [noted] }));
    // A property about whole runs needs every transition.
    const whole = await check(
      deskWorld(parts, { clients: racing, properties: [eventuallyAlways("true", () => true)] }),
    );
    assert.equal(reduced.violation, undefined);
    assert.deepEqual(
      reduced.gaps.filter(({ kind }) => kind !== "parts"),
      [],
    );
    assert.equal(reduced.states, whole.states);
    assert.ok([...seen].some((each) => each.includes("was erased")));
    let last = "";
    const remember = always("remembered", (view) => {
      last = formatView(view);
      return true;
    });
    for (let seed = 1; seed <= 8; seed++) {
      const options = { seed, seeds: 1, faultyMs: 20, faults: ["crash", "slow link", "pause"] as const };
      assert.equal(
        (await simulate(deskWorld(parts, { clients: racing, properties: [remember] }), options)).violation,
        undefined,
      );
      assert.ok(seen.has(last), `seed ${seed}: ${last}`);
    }
  });

test("a global list is exact in one piece, and may be late in parts", async () => {
  const clients = { ann: [orgs(far).signUp(), reports.orgs()] };
  const properties = [
    always("its own write", (view) => (view.answers("ann")[1]?.value as string[] | undefined)?.length !== 0),
  ];
  assert.equal((await check(deskWorld(1, { clients, properties }))).verdict, "holds");
  const { violation } = await check(deskWorld(2, { clients, properties }));
  assert.deepEqual(violation?.trace[1]?.sent, [{ to: "desk", what: `the rows of orgs/${far} in orgs.all` }]);
});

test("properties read keys in one order, traces show paths, and handlers of kinds that never ran are named", async () => {
  const clients = { ann: [tickets("a@b", "2").create("two")], ben: [tickets("a@b", "1").create("one")] };
  const withoutOrg = { needsOwner: false };
  const ids = (view: WorldView): string =>
    view
      .services<Ticket>("tickets")
      .map(({ id }) => id)
      .join();
  const result = await check(
    deskWorld(
      1,
      {
        clients,
        properties: [always("sorted", (view) => ids(view) !== "2,1"), sometimes("both", (view) => ids(view) === "1,2")],
      },
      withoutOrg,
    ),
  );
  assert.deepEqual([result.verdict, result.states], ["holds", 4]);
  assert.deepEqual(
    ["create", "set", "explode"].map((name) => result.neverRan.includes(`tickets.${name}`)),
    [false, true, true],
  );
  const absent = always("absent", (view) => view.service<Ticket>("desk/tickets", "a@b", "1") === undefined);
  const step = (await check(deskWorld(1, { clients, properties: [absent] }, withoutOrg))).violation!.trace[1]!;
  assert.equal(step.what, 'orgs/a@b/tickets/1.create("one") from client ben');
  assert.match(step.changes[0]!, /^orgs\/a@b\/tickets\/1: undefined -> Ticket/);
});

test("a kind without its key is refused, with the remedy", async () => {
  const withoutKey = { ann: [call<Ticket>("desk/tickets").get()] };
  assert.throws(() => deskWorld(1, { clients: withoutKey }), {
    remedy: /call<typeof Ticket>\("desk\/tickets"\)\(org, id\)/,
  });
  // @ts-expect-error a ticket has two parameters
  assert.throws(() => deskWorld(1, { clients: { ann: [tickets("acme").get()] } }), {
    message: /desk\/tickets\/acme, which is no service/,
  });
  const properties = [always("wrong", (view) => view.service("desk/tickets", "acme") === undefined)];
  await assert.rejects(check(deskWorld(1, { properties })), { message: /parameters of orgs\/:org\/tickets\/:id/ });
});

test("a linearizable property of a kind gives each key its own state", async () => {
  const clients = { ann: [orgs("a").signUp(), orgs("a").open("x")], ben: [orgs("b").signUp(), orgs("b").open("y")] };
  for (const [step, isRight] of [
    [1, true],
    [2, false],
  ] as const) {
    const open = (state: { last: number }): string => {
      state.last += step;
      return `${state.last}`;
    };
    const properties = [linearizable("counts", { service: "orgs", start: () => ({ last: 0 }), calls: { open } })];
    const definition = deskWorld(1, { clients, properties });
    for (const { violation, unreached } of [await check(definition), await simulate(definition, { seeds: 1 })])
      assert.deepEqual([violation === undefined, unreached], [isRight, []]);
  }
});

test("symmetry works with keys and rows, and hides no violation that the order of a list causes", async () => {
  const clientsWith = (more: ReturnType<typeof reports.orgs>[]) =>
    Object.fromEntries(
      ["ann", "bo"].map((name) => [name, [orgs(name).signUp(), orgs(name).open("x"), ...more, orgs(name).leave()]]),
    );
  const symmetric = [["ann", "bo"]];
  const plain = await check(deskWorld(1, { clients: clientsWith([]) }));
  const reduced = await check(deskWorld(1, { clients: clientsWith([]), symmetric }));
  assert.equal(reduced.verdict, "holds");
  assert.ok(reduced.states < plain.states, `${reduced.states} of ${plain.states}`);
  const first = (view: WorldView, client: string): unknown =>
    (view.answers(client)[2]?.value as string[] | undefined)?.join();
  const properties = [
    always("bo never sees both", (view) => first(view, "bo") !== "ann,bo" || first(view, "ann") !== "ann"),
  ];
  assert.equal(
    (await check(deskWorld(1, { clients: clientsWith([reports.orgs()]), symmetric, properties }))).verdict,
    "violated",
  );
});

for (const [name, { plant, message, isInIndex }] of Object.entries(listMutants))
  if (isInIndex !== true)
    test(`the checker finds a node that ${name}`, async (t) => {
      plant(t);
      const clients = { ann: [...racing.ann, orgs(far).leave()] };
      const { violation } = await check(deskWorld(2, { clients }));
      assert.equal(violation?.property, listsAreRight);
      assert.match(violation.what, message);
    });

class Late extends Service {
  static readonly messages: Messages<Late> = { open: true };
  static readonly lists = { old: list((late: Late) => ({ group: [Date.now() - late.openedAt > 1_000], row: 0 })) };
  openedAt = 0;
  constructor(_id: string) {
    super();
  }
  open() {
    this.openedAt = this.turn.now();
  }
}

test("a list function that reads the clock is reported by the simulator", async () => {
  const late = call<typeof Late>("desk/lates");
  const nodes = { desk: app({ version: 1 }).keyed("lates/:id", Late) };
  const clients = { ann: [..."abcde"].map((id) => late(id).open()) };
  const { violation } = await simulate(world({ nodes, clients }), { seeds: 1, faults: [], faultyMs: 30_000 });
  assert.equal(violation?.property, listsAreRight);
  assert.match(violation.what, /lates\.old has other rows for lates\/a .* only read stored fields of its own key/);
});
