/**
 * Goal: the benchmark derived from TPC-C runs to its end, and its judge notices what is wrong. Method: the command at a tiny size, where
 * no figure is held against a limit, and faults that are planted in the dump of a real node.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { before, describe, test } from "node:test";
import { temporaryFolder } from "../../bench/lib/harness.ts";
import { ownInstallation } from "../../bench/lib/installation.ts";
import type { SavedReadings } from "../../bench/lib/readings.ts";
import { Client } from "../../bench/tpcc/client.ts";
import { type DistrictDump, judge, type Receipts, type WarehouseDump } from "../../bench/tpcc/judge.ts";
import { MaceKenSystem } from "../../bench/tpcc/maceken.ts";
import { sizeOf } from "../../bench/tpcc/population.ts";
import { findPostgres } from "../lib/postgres.ts";
import { runBenchmark } from "./run-benchmark.ts";

const [folder] = temporaryFolder(tmpdir());

interface Run {
  readonly stdout: string;
  figure(what: string, column: string): number;
}

async function bench(flags: string, ...more: string[]): Promise<Run> {
  const command = `bench/tpcc/main.ts --scale 0.01 ${flags}`;
  const { stdout, saved } = await runBenchmark<SavedReadings>(folder, command, ...more);
  return {
    stdout,
    figure: (what, column) => saved.readings.find((each) => each.what === what && each.column === column)!.value,
  };
}

describe("the command", { skip: process.platform !== "linux" }, () => {
  const skip = findPostgres() === undefined && !process.env["CI"];

  test("gets the same answers from all systems, and finds their data whole after a kill", { skip }, async () => {
    const { stdout, figure } = await bench(
      "--warehouses 2 --awake-memory 1MB --idempotency --warm 50 --rounds 1 --seconds 1",
    );
    assert.match(stdout, /The first 300 answers are the same/);
    assert.match(stdout, / [1-9]\d* of \d+ keys asleep/);
    for (const name of ["awake", "asleep", "statements", "procedures"])
      assert.match(stdout, new RegExp(`${name}, after kill -9 .* all conditions hold`));
    for (const column of ["processor time of loading", "processor time of a transaction"]) {
      const expected = figure("asleep", column) / figure("procedures", column);
      assert.equal(figure("ratio of asleep to procedures", column), expected);
    }
  });

  test("compares the last tenth of a long run with the second, and writes a profile", async () => {
    const { figure } = await bench("--systems awake --long 1000 --warm 200 --skip-crash --profile", folder);
    const costIn = (tenth: number): number => figure(`processor time of a transaction in tenth ${tenth}`, "awake");
    assert.equal(figure("ratio of the last tenth to the second", "awake"), costIn(10) / costIn(2));
    const ofReference = figure("processor time of a transaction in tenth 2 of the reference", "awake");
    assert.equal(figure("ratio of the last tenth to the reference's second", "awake"), costIn(10) / ofReference);
    assert.match(readFileSync(join(folder, "awake.cpuprofile"), "utf8"), /"functionName":"newOrder"/);
  });
});

describe("the judge", () => {
  const size = sizeOf(0.01, 1);
  let original: { dump: WarehouseDump[]; receipts: Receipts };

  before(async () => {
    const system = new MaceKenSystem({
      name: "awake",
      folder: join(folder, "judged"),
      installation: ownInstallation(),
    });
    const client = new Client(system, size, { connections: 4, idempotency: false });
    try {
      await system.start();
      await system.load(size);
      await client.send(100);
      original = { dump: await system.dump(size), receipts: client.receipts };
    } finally {
      await system.stop();
    }
  });

  type Plant = (data: { warehouse: WarehouseDump; district: DistrictDump; receipts: Receipts }) => unknown;

  function violationsAfter(plant: Plant): Set<string> {
    const { dump, receipts } = structuredClone(original);
    plant({ warehouse: dump[0]!, district: dump[0]!.districts[3]!, receipts });
    return new Set(judge(dump, size, receipts).keys());
  }

  test("accepts the dump as it is, also if a write has lost its answer", () => {
    assert.deepEqual(judge(original.dump, size, original.receipts), new Map());
    const loseAnswer: Plant = ({ receipts }) => {
      receipts.orders.pop();
      receipts.unanswered++;
    };
    assert.deepEqual(violationsAfter(loseAnswer), new Set());
  });

  /** A number stands for that condition of the specification. */
  const faults: readonly (readonly [fault: string, violated: (number | string)[], plant: Plant])[] = [
    ["a payment that only the warehouse has", [1, 8], ({ warehouse }) => warehouse.ytd++],
    ["a payment that only the district has", [1, 9], ({ district }) => district.ytd++],
    ["a payment that only the customer has", [10], ({ district }) => district.customers[0]!.payments++],
    ["a wrong balance", [10, 12], ({ district }) => district.customers[0]!.balance++],
    ["a number that a rollback has used up", [2], ({ district }) => district.next++],
    ["a gap in the undelivered orders", [3, 5, 11], ({ district }) => district.newOrders.splice(1, 1)],
    ["a last order that is not queued", [2, 5, 11], ({ district }) => district.newOrders.pop()],
    ["a lost line", [4, 6], ({ district }) => district.orders.get(1)!.lines.pop()],
    ["a line that a delivery has missed", [7], ({ district }) => (district.orders.get(1)!.lines[0]![4] = false)],
    ["a delivery that is counted twice", [11], ({ district }) => district.customers[0]!.deliveries++],
    ["a lost row of a list", ["lists match orders"], ({ district }) => district.ordersByCustomer[0]![1].pop()],
    ["stock that a rollback has taken", ["stock matches orders"], ({ warehouse }) => warehouse.stock[0]!.ytd++],
    ["too little stock", ["stock is within its bounds"], ({ warehouse }) => (warehouse.stock[0]!.quantity = 9)],
    [
      "an order that differs from its answer",
      ["answered orders exist"],
      ({ receipts }) => receipts.orders[0]!.amount++,
    ],
    ["a lost order", ["answered orders exist"], ({ receipts }) => (receipts.orders[0]!.o += 1000)],
    ["a lost delivery", ["answered deliveries exist"], ({ receipts }) => (receipts.deliveries[0]!.o = size.customers)],
    [
      "the loss of one of two equal payments",
      ["answered payments exist", "each write ran once"],
      ({ receipts }) => receipts.payments.push(receipts.payments[0]!),
    ],
    ["a payment that nobody has requested", ["each write ran once"], ({ receipts }) => receipts.payments.pop()],
  ];
  for (const [fault, violated, plant] of faults)
    test(`notices ${fault}`, () => {
      const expected = violated.map((each) => (typeof each === "number" ? `condition ${each}` : each));
      assert.deepEqual(violationsAfter(plant), new Set(expected));
    });
});
