/**
 * Goal: an older version of an app goes on with the data of a newer one when it is told to, loses only what the newer one alone has, and is refused
 * if it lacks something that the data need. Method: versions of a program given as text run one after the other on a simulated node.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { TestWorld, codeOf, type TestNode } from "../lib/test-world.ts";
import { programVersion } from "../lib/program-version.ts";

const version = (number: number, bank: string, more = "", services = ""): string => `
  ${more}
  class Bank extends Service { ${bank} }
  exports.default = app({ version: ${number} }).service("bank", () => new Bank())${services};`;

const accounts = `accounts = new Map([["ann", 5]]);
  static messages = { put: true, read: true, ring: true, wait: true };
  put(name, sum) { this.accounts.set(name, sum); } read() { return [...this.accounts]; }`;
const v1 = version(1, accounts);
const v2 = version(
  2,
  `${accounts} limits = new Map([...this.accounts].map(([name, sum]) => [name, sum * 10])); #seen = 7;
  upgraded(from) { this.upgrades = (this.upgrades ?? 0) + 1; this.from = from; }`,
  `class Report { at = 1; }
  class Audit extends Service {
    reports = [new Report()]; timer = this.turn.every(this.report, 1_000);
    static messages = { later: true };
    report() { this.reports.push(new Report()); }
    later(ms) { return this.turn.sleep(ms); }
  }`,
  `.service("audit", () => new Audit())`,
);

function running(...versions: string[]): TestNode {
  const test = new TestWorld();
  const a = test.node("a", programVersion(versions[0]!));
  test.pass(10);
  for (const each of versions.slice(1)) a.restart({ app: programVersion(each) });
  return a;
}

const back = (a: TestNode, to: string): void => a.restart({ app: programVersion(to), takesBack: 2 });
const bank = (a: TestNode): any => a.service("bank");
const notes = (a: TestNode): string => a.node.notes.map(({ message }) => message).join("\n");

/** The start is refused until the operator consents. */
function repeatUpgrade(a: TestNode, to: string): void {
  let consent = "";
  assert.throws(
    () => a.restart({ app: programVersion(to) }),
    ({ code, details }: any) => ((consent = details.repeatUpgrade), code === "MK_UPGRADE_REPEATED"),
  );
  a.node.kernel = undefined;
  Object.assign(a.node.options, { kernelOptions: { repeatConsentAt: Date.parse(consent) } });
  a.test.world.start(a.node);
  a.test.pass(10);
}

describe("An older version that is told to go on", () => {
  it("has all that it knows, loses the services that it does not have, and says so; the newer one can come again", () => {
    const a = running(v1, v2);
    a.call("bank.put", ["bob", 8]);
    a.test.pass(2_500);
    const waiting = a.ask("audit.later", [60_000]);
    a.test.pass(50);
    for (const round of [1, 2]) {
      back(a, v1);
      assert.deepEqual(a.value("bank.read"), [
        ["ann", 5],
        ["bob", 8],
      ]);
      assert.equal(codeOf(a.call("audit.later", [1])), "MK_SERVICE_UNKNOWN");
      assert.match(notes(a), /taken back from version 2 to 1/);
      assert.match(notes(a), /the service audit of version 2 is deleted/);
      assert.match(notes(a), /moved to the dead letters: timer audit\.report \(the service is removed\)/);
      a.restart();
      repeatUpgrade(a, v2);
      assert.deepEqual([bank(a).upgrades, bank(a).from], [round + 1, 1], "upgraded runs again");
      assert.deepEqual([...bank(a).limits], [["ann", 50]], "what the newer version had stored is still there");
      assert.equal(a.service<any>("audit").reports.length, 1, "its own services begin anew");
      a.node.notes.length = 0;
    }
    assert.equal(codeOf(a.answerOf(waiting)!), "MK_PARKED", "who waits for a service that is lost is told");
  });

  it("does not run if it was not told to, and is an ordinary start where it is not older", () => {
    const a = running(v1, v2);
    assert.throws(() => a.restart({ app: programVersion(v1) }), { code: "MK_VERSION_LOWER" });
    a.node.kernel = undefined;
    Object.assign(a.node.options, { app: programVersion(v2), takesBack: 2 });
    a.test.world.start(a.node);
    assert.equal(bank(a).upgrades, 1);
  });

  const refusals: [what: string, newer: string, older: string, code: string, message: RegExp][] = [
    [
      "a field",
      version(2, `cents = 500; upgraded() { delete this.euros; }`),
      version(1, `euros = 5;`),
      "MK_VERSION_LOWER",
      /version 1 .* data of version 2, which does not store fields that it needs: Bank\.euros \(1 object\)/,
    ],
    [
      "a class",
      version(2, `items = []; upgraded() { this.items.push(new Item()); }`, "class Item { weight = 1; }"),
      version(1, `items = [];`),
      "MK_CLASS_MISSING",
      /Item \(1 object, such as bank\.items\[0\]\)/,
    ],
    [
      "the method of a timer",
      version(2, `timer = null; upgraded() { this.timer = this.turn.schedule(this.ring, 1e6); } ring() {}`),
      version(1, `timer = null;`),
      "MK_METHOD_MISSING",
      /timer bank\.ring$/,
    ],
  ];
  for (const [what, newer, older, code, message] of refusals)
    it(`is refused if it lacks ${what}, and nothing has changed`, () => {
      const a = running(older, newer);
      const before = a.node.durable.length;
      assert.throws(
        () => back(a, older),
        (error: any) => {
          assert.deepEqual([error.code, message.test(error.message)], [code, true], error.message);
          return true;
        },
      );
      assert.equal(a.node.durable.length, before);
      a.node.kernel = undefined;
      Object.assign(a.node.options, { app: programVersion(newer) });
      a.test.world.start(a.node);
      assert.equal(a.kernel.state.version, 2);
    });
});
