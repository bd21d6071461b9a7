/**
 * Goal: a kill at any moment of an erasure or a rebuild is only a delay, and the simulator notices lists that are wrong. Method: runs in
 * which processes die or lose power during that work (keys-runs.ts), and bugs that are planted in the code of lists.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { call, maskedFaults, simulate, world } from "#maceken/sim/sim.js";
import { deskApp, type Org, type Ticket } from "../keys/desk.ts";
import { listMutants } from "../lists/list-mutants.ts";
import { keysRun, keysScenarios } from "./keys-runs.ts";

const seeds = 4 * Number(process.env["MACEKEN_EFFORT"] ?? 1);

for (const scenario of keysScenarios)
  for (const parts of [1, 2])
    test(`${scenario}, in ${parts} part(s): deaths and power losses only delay it`, async (t) => {
      const sums = { resumed: 0, postponed: 0, powerLosses: 0 };
      for (let seed = 1; seed <= seeds; seed++) {
        const run = await keysRun(scenario, parts, seed);
        assert.equal(run.wrong, "", `seed ${seed}: ${run.wrong}`);
        for (const name of ["resumed", "postponed", "powerLosses"] as const) sums[name] += run[name];
      }
      t.diagnostic(`${seeds} seeds: ${JSON.stringify(sums)}`);
      assert.ok(sums.resumed > 0 && sums.powerLosses > 0, "the faults must hit the work");
      // The upgrade changes only `row`, for which only the readers of a global list in parts wait.
      assert.equal(sums.postponed === 0, scenario === "rebuild after an upgrade" && parts === 1);
    });

const orgs = call<typeof Org>("desk/orgs");
const tickets = call<typeof Ticket>("desk/tickets");

function desk(parts: number) {
  const callsOf = (org: string) => [
    orgs(org).signUp(),
    orgs(org).openMany(3),
    tickets(org, "1").set("closed"),
    tickets(org, "2").tag("a", "b"),
    tickets(org, "3").nap(50),
    orgs(org).visit(1),
    tickets(org, "2").end(),
    orgs(org).leave(),
    orgs(org).signUp(),
    orgs(org).open("again"),
  ];
  const clients = { ann: callsOf("acme"), ben: callsOf("a@b"), cy: callsOf("zed") };
  return world({ nodes: { desk: { app: deskApp(), parts } }, clients });
}

for (const parts of [1, 4])
  test(`a help desk in ${parts} part(s) keeps its lists under every fault, also across a restore`, async () => {
    const faults = [...maskedFaults, "restored backup" as const];
    for (const options of [{}, { faults }]) {
      const { violation } = await simulate(desk(parts), {
        ...options,
        seeds: 2 * seeds,
        faultyMs: 1_000,
        shrink: false,
      });
      assert.equal(violation && `seed ${violation.seed}: ${violation.property}: ${violation.what}`, undefined);
    }
  });

for (const [name, { plant, message }] of Object.entries(listMutants))
  test(`the simulator finds a node that ${name}`, async (t) => {
    plant(t);
    const { violation } = await simulate(desk(4), { seeds: 1, faults: [], shrink: false });
    assert.equal(violation?.property, "the rows of lists equal their functions");
    assert.match(violation.what, message);
  });
