/**
 * Goal: what the checker, the simulator and a test of a world refuse in a handler, they refuse in all code of a turn, and they name the
 * messages whose calls have all failed. Method: one app with a probe in each sort of code, of which one at a time misbehaves.
 */
import assert from "node:assert/strict";
import { getRandomValues } from "node:crypto";
import { describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { app, direct, list, MaceKenError, type Messages, ref, Rejection, Service, volatile } from "maceken";
import { check } from "maceken/check";
import { call, type ClientCall, simulate, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { z } from "zod";
import { findRaces } from "#maceken/check/generate/find-races.js";
import { reportOf } from "#maceken/cli/check/check-report.js";

let mistake = { place: "", make: (): unknown => undefined };

function probe(place: string): true {
  if (place === mistake.place) mistake.make();
  return true;
}

class Org extends Service {
  static readonly messages: Messages<Org> = {
    create: { creates: true, args: [z.number().refine(() => probe("schema"))], guard: () => probe("guard") },
    add: true,
    // Only the first evaluation is part of the message's turn.
    wait: { guard: (org: Org) => org.count > 0 && probe("deferred guard") && org.count > 1, otherwise: "defer" },
  };
  static readonly lists = { sizes: list((org: Org) => probe("list") && { row: org.count }) };
  count = 0;
  field = probe("initialiser");
  cache = volatile(() => probe("volatile field"));

  constructor(_org: string) {
    super();
    probe("constructor");
  }
  born() {
    probe("born");
  }
  restarted() {
    probe("restarted");
  }
  create(_size: number) {
    probe("handler");
    this.turn.schedule(this.ring, 1);
  }
  private ring() {
    probe("timer");
  }
  add() {
    this.count++;
    try {
      direct(Team, "acme", "red").create();
    } catch {}
  }
  wait() {}
}

class Team extends Service {
  static readonly messages: Messages<Team> = { create: { creates: true } };
  field = probe("callee's initialiser");

  constructor(_org: string, _id: string) {
    super();
  }
  create() {}
}

class Note extends Service {
  static readonly messages: Messages<Note> = { write: { creates: true } };
  field = probe("initialiser behind a one-way message");

  constructor(_id: string) {
    super();
  }
  write() {}
}

class Desk extends Service {
  static readonly messages: Messages<Desk> = { open: true };
  field = probe("named service's initialiser");

  born() {
    probe("named service's born");
  }
  upgraded() {
    probe("upgraded");
  }
  open() {
    void ref(Org, "acme").wait();
    void ref(Note, "1").write();
    void ref(Org, "acme").add();
    void ref(Org, "acme").add();
  }
}

const shopAt = (version: number) =>
  app({ version })
    .service("desk", () => new Desk())
    .keyed("orgs/:org", Org)
    .keyed("orgs/:org/teams/:id", Team)
    .keyed("notes/:id", Note);
const shopWorld = world({
  nodes: { shop: shopAt(1) },
  clients: { ann: [call<typeof Org>("shop/orgs")("acme").create(1), call<Desk>("shop/desk").open()] },
});
const crashLate = { seeds: 1, shrink: false, faults: [], faultyMs: 300 } as const;

async function runTest(): Promise<void> {
  await using system = await startSystem(shopWorld);
  await (system.client("shop/orgs") as any)("acme").create(1);
  system.crash("shop");
  await system.advance("1 min");
  await system.client("shop/desk").open();
  await system.advance("1 min");
}

const caught = (run: () => unknown) => (): void => {
  try {
    run();
  } catch {}
};
const beforeHandler = ["initialiser", "volatile field", "constructor", "born", "guard", "schema"];
const oneWay = "initialiser behind a one-way message";
const elsewhere = ["handler", "timer", "list", "deferred guard", "callee's initialiser", oneWay];
const atStart = ["named service's initialiser", "named service's born"];

test("without a mistake all three tools pass, also if code writes to the console", async () => {
  mistake = { place: "constructor", make: () => console.log("") };
  const { violation, verdict, alwaysFailed } = await check(shopWorld);
  assert.deepEqual([violation, verdict.startsWith("holds"), alwaysFailed], [undefined, true, []]);
  assert.equal((await simulate(shopWorld, crashLate)).violation, undefined);
  await runTest();
});

describe("a trap counts although the program catches its error", () => {
  const make = caught(() => performance.now());
  const named = /used performance\.now, which differs from run to run \(at .*all-code\.test\.ts:\d+/;

  for (const place of [...beforeHandler, ...elsewhere, ...atStart])
    test(`in: ${place}`, async () => {
      mistake = { place, make };
      await assert.rejects(check(shopWorld), { code: "MK_NONDETERMINISTIC", message: named });
      const { violation } = await simulate(shopWorld, crashLate);
      assert.equal(violation?.property, "MK_NONDETERMINISTIC");
      assert.match(violation.what, named);
      await assert.rejects(runTest(), named);
    });

  test("in: restarted", async () => {
    mistake = { place: "restarted", make };
    await assert.rejects(check(shopWorld), { code: "MK_NONDETERMINISTIC", message: named });
    assert.equal((await simulate(shopWorld, { shrink: false })).violation?.property, "MK_NONDETERMINISTIC");
    await assert.rejects(runTest(), named);
  });

  test("in: upgraded", async () => {
    mistake = { place: "upgraded", make };
    const upgrade = async (): Promise<void> => {
      await using system = await startSystem(shopWorld);
      await system.upgrade("shop", shopAt(2));
      await system.advance("1 s");
    };
    await assert.rejects(upgrade(), named);
  });

  test("a test without a world goes on, with a warning", async (t) => {
    mistake = { place: "born", make };
    const write = t.mock.method(process.stderr, "write", () => true);
    await using system = await startSystem({ shop: shopAt(1) });
    await system.client("shop/orgs")("acme").create(1);
    assert.match(String(write.mock.calls[0]?.arguments[0]), named);
  });
});

test("the checker refuses each trap in an initialiser, also for generated calls", async () => {
  const traps = [
    () => crypto.randomUUID(),
    caught(() => getRandomValues(new Uint8Array(1))),
    () => setTimeout(() => {}),
    caught(() => process.nextTick(() => {})),
    () => process.hrtime(),
  ];
  for (const make of traps) {
    mistake = { place: "initialiser", make };
    await assert.rejects(check(shopWorld), { code: "MK_NONDETERMINISTIC" }, String(make));
  }
  await assert.rejects(
    findRaces([{ name: "shop", app: shopAt(1) as never, file: fileURLToPath(import.meta.url) }], {}),
    { code: "MK_NONDETERMINISTIC" },
  );
});

test("the checker refuses a start that does two different things", async () => {
  let count = 0;
  class Counted extends Service {
    number = ++count;
  }
  const shop = app({ version: 1 }).service("counted", () => new Counted());
  await assert.rejects(check(world({ nodes: { shop }, clients: {} })), {
    code: "MK_NONDETERMINISTIC",
    message: "shop: the start did two different things: counted.number: 1 -> 2",
  });
});

describe("an error of MaceKen before the handler is a violation, although it becomes the answer", () => {
  for (const place of [...beforeHandler, oneWay])
    test(`in: ${place}`, async () => {
      const make = (): never => {
        throw new MaceKenError("MK_ADDRESS_INVALID", "no such address");
      };
      mistake = { place, make };
      assert.equal((await check(shopWorld)).violation?.property, "no handler throws");
      assert.equal((await simulate(shopWorld, crashLate)).violation?.property, "no handler throws");
      await assert.rejects(runTest(), /no handler throws/);
    });
});

describe("a message to which every call has failed", () => {
  class Till extends Service {
    static readonly messages: Messages<Till> = {
      open: { creates: true },
      charge: { args: [z.number().positive()] },
      close: { guard: () => false },
      ignore: { guard: () => false, otherwise: "drop" },
      refuse: true,
      callBack: true,
      inner: true,
      closeOther: true,
    };
    static readonly exclusive = ["callBack", "inner"];

    constructor(_id: string) {
      super();
    }
    open() {}
    charge(_cents: number) {}
    close() {}
    ignore() {}
    refuse() {
      throw new Rejection("never");
    }
    async callBack() {
      try {
        await ref(Till, "1").inner();
      } catch {}
    }
    inner() {}
    closeOther() {
      direct(Till, "2").close();
    }
  }
  const shop = app({ version: 1, parts: false }).keyed("tills/:id", Till);
  const till = call<typeof Till>("shop/tills");
  const worldOf = (...ann: ClientCall[]) => world({ nodes: { shop }, clients: { ann }, mayWaitForever: true });
  const opened = till("1").open();

  for (const [calls, expected] of [
    [[till("1").charge(1)], "tills.charge MK_NO_SUCH_KEY"],
    [[opened, till("1").charge(-1)], "tills.charge MK_ARGUMENTS_INVALID"],
    [[opened, till("1").close()], "tills.close MK_GUARDED"],
    [[opened, till("2").open(), till("1").closeOther()], "tills.close MK_GUARDED"],
    [[till("1").charge(1), opened, till("1").charge(1), till("1").refuse()], ""],
  ] as [ClientCall[], string][])
    test(`keeps the verdict if the app declares the refusal: ${calls.at(-1)!.method} ${expected}`, async () => {
      const checked = await check(worldOf(...calls));
      const simulated = await simulate(worldOf(...calls), crashLate);
      assert.deepEqual([checked.verdict, simulated.violation], ["holds", undefined]);
      for (const { alwaysFailed } of [checked, simulated]) {
        assert.equal(alwaysFailed.map(({ handler, code }) => `${handler} ${code}`).join(), expected);
        assert.ok(alwaysFailed.every(({ isDeclared }) => isDeclared));
      }
    });

  test("is also one that its guard always drops", async () => {
    const { alwaysFailed } = await check(worldOf(opened, till("1").ignore()));
    assert.deepEqual([alwaysFailed[0]?.handler, alwaysFailed[0]?.isDeclared], ["tills.ignore", true]);
  });

  test("makes the search incomplete for any other cause, and the report says why", async () => {
    const definition = worldOf(opened, till("1").callBack());
    const result = await check(definition);
    assert.deepEqual([result.verdict, result.gaps.map(({ kind }) => kind)], ["incomplete", ["failed"]]);
    const report = reportOf(result, { definition, options: {} });
    assert.match(report, /^no violation found: .*^every call to tills\.inner failed: MK_DEADLOCK: /ms);
    assert.deepEqual((await simulate(definition, crashLate)).alwaysFailed, result.alwaysFailed);
  });

  test("counts although the caller of a direct call catches the error", async () => {
    mistake = { place: "callee's initialiser", make: () => JSON.parse("") };
    const { verdict, alwaysFailed } = await check(shopWorld);
    const [{ handler, code } = {}] = alwaysFailed;
    assert.deepEqual([verdict, handler, code], ["incomplete", "teams.create", "MK_HANDLER_FAILED"]);
  });
});
