/** Goal: no owner ends and leaves its keys to the next owner of its name, unless it says so. Method: simulated nodes, whose keys sleep when they are idle. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, direct, type KindOptions, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { outcomeOf } from "./desk.ts";

type Step = "open" | "close" | "drop" | "wait" | "end" | "keep" | "erase" | "retire";

class Org extends Service {
  static readonly messages = { run: { creates: true }, exists: { readOnly: true } } as const;
  readonly name: string;
  isRetired = false;

  constructor(name: string) {
    super();
    this.name = name;
  }
  restarted() {
    if (this.isRetired) this.turn.end();
  }
  exists() {}
  async run(...steps: Step[]) {
    for (const step of steps)
      if (step === "wait") await this.turn.sleep("1 min");
      else if (step === "end") this.turn.end();
      else if (step === "keep") this.turn.end({ keepKeysBelow: true });
      else if (step === "erase") this.turn.erase();
      else if (step === "retire") this.isRetired = true;
      else direct(Ticket, this.name, "1")[step]();
  }
}

class Ticket extends Service {
  static readonly messages = { open: { creates: true }, close: true, drop: true } as const;
  constructor(_org: string, _id: string) {
    super();
  }
  open() {}
  close() {
    this.turn.end();
  }
  drop() {
    this.turn.erase();
  }
}

const refused = "MK_SERVICE_INVALID";
const rows: [before: Step[], steps: Step[], outcome: string][] = [
  [[], ["end"], "ok"],
  [["open"], ["end"], refused],
  [[], ["open", "end"], refused],
  [["open"], ["wait", "end"], refused],
  [["open", "close"], ["end"], "ok"],
  [["open"], ["close", "end"], "ok"],
  [["open"], ["drop", "end"], "ok"],
  [["open"], ["keep"], "ok"],
  [["open"], ["erase", "end"], "ok"],
];

for (const options of [{}, { sleep: false }, { needsOwner: false }] satisfies KindOptions[])
  test(`end() is refused while keys exist below the owner: ${JSON.stringify(options)}`, async () => {
    const desk = app({ version: 1, failure: "answer" })
      .keyed("orgs/:org", Org)
      .keyed("orgs/:org/tickets/:id", Ticket, options);
    await using system = await startSystem({ desk });
    const org = system.client("desk/orgs");
    // The names of the other owners are prefixes of this one.
    await org("0-other").run("open");
    for (const [at, [before, steps, outcome]] of rows.entries()) {
      await org(`${at}`).run(...before);
      await system.advance("1 min");
      const ending = outcomeOf(org(`${at}`).run(...steps));
      await system.advance("2 min");
      assert.equal(await ending, outcome, `${before}; ${steps}`);
      assert.equal(await outcomeOf(org(`${at}`).exists()), outcome === "ok" ? "MK_NO_SUCH_KEY" : "ok");
    }
    await org("retired").run("open", "retire");
    system.crash("desk");
    await system.advance("1 min");
    await org("retired").run();
    assert.equal(system.read("desk/orgs")("retired")?.isRetired, true);
  });
