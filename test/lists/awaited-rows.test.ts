/**
 * Goal: messages that wait for a global list never keep its rows from arriving. Method: a simulated node in parts, whose keys send more
 * during an upgrade than the retry lanes hold.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, type List, list, type Messages, partOf, ref, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";

const reportsPerBranch = 7;

class Branch extends Service {
  static readonly messages: Messages<Branch> = { open: { creates: true } };
  static lists: Record<string, List<[], never, string>> = {};
  readonly id: string;
  constructor(id: string) {
    super();
    this.id = id;
  }
  open() {}
  upgraded() {
    for (let number = 0; number < reportsPerBranch; number++)
      void ref<Office>("firm/office").report(this.id, number, new Uint8Array(1_000_000));
  }
}

class Office extends Service {
  static readonly messages: Messages<Office> = { report: true };
  readonly reports: [branch: string, number: number, branches: number][] = [];
  report(branch: string, number: number, _attachment: Uint8Array) {
    this.reports.push([branch, number, Branch.lists.all!().count()]);
  }
}

function firm(version: number) {
  Branch.lists = version === 1 ? {} : { all: list((branch: Branch) => ({ row: branch.id })) };
  return app({ version })
    .service("office", () => new Office())
    .keyed("branches/:id", Branch, { sleep: false });
}

test("rows arrive behind more waiting messages than the retry lanes hold, and the messages then run in order", async () => {
  await using system = await startSystem({ firm: firm(1) }, { parts: { firm: 2 } });
  const id = ["a", "b", "c", "d", "e"].find((each) => partOf(each, 2) === 1)!;
  await system.client("firm/branches")(id).open();
  await system.upgrade("firm", firm(2));
  await system.advance(2_000);
  const expected = Array.from({ length: reportsPerBranch }, (_, number) => [id, number, 1]);
  assert.deepEqual(system.read("firm/office").reports, expected);
});
