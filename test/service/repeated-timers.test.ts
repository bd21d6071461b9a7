/**
 * Goal: `every` in `restarted()` never doubles a timer, and an edit adds no firing. Method: one script stands for the code of the hook, and
 * is exchanged between starts, in a named service, an awake key and a sleeping one.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, Service, type Messages, type Timer } from "#maceken/index.js";
import { touch } from "#maceken/heap/changes/barrier.js";
import { startSystem } from "#maceken/testing/testing.js";

type Script = (billing: Billing) => unknown;

let hook: Script = () => {};
let handler: Script = () => {};

class Plan {
  readonly #cents: number;
  constructor(cents: number) {
    this.#cents = cents;
  }
  get cents(): number {
    return this.#cents;
  }
}

class Billing extends Service {
  static readonly messages: Messages<Billing, Pick<Billing, "run" | "dates">> = {
    run: true,
    dates: { readOnly: true },
  };
  readonly bills: string[] = [];
  timer: Timer | undefined;
  runs = 0;

  born(): void {
    this.restarted();
  }
  restarted(): void {
    hook(this);
  }
  upgraded(): void {
    this.restarted();
  }
  run(): void {
    this.runs++;
    handler(this);
  }
  dates(): string {
    return this.bills.join(" ");
  }
  every(schedule: unknown, argument?: unknown): Timer {
    return this.turn.every(this.bill.bind(this), schedule as never, argument);
  }
  private bill(_argument: unknown): void {
    this.bills.push(new Date(this.turn.now()).toISOString().slice(5, 10));
  }
}

const on = (day: number, name?: string) => ({ cron: `0 0 ${day} * *`, name });
const sets =
  (...schedules: unknown[]): Script =>
  (billing) =>
    schedules.map((schedule) => billing.every(schedule));

const appOf = (version: number, sleep: boolean) =>
  app({ version })
    .service("billing", () => new Billing())
    .keyed("plans/:id", Billing as new (id: string) => Billing, { sleep });

for (const place of ["a named service", "an awake key", "a sleeping key"])
  describe(`in ${place}`, () => {
    const sleep = place === "a sleeping key";

    /** Runs `first` at the birth on 10 January, and `inHandler` after it. Each of `later` is the hook of a start, two days apart. */
    async function billsOf(first: Script, later: Script[], { inHandler = () => {}, upgrades = false }: Options = {}) {
      hook = first;
      handler = inHandler;
      const now = new Date("2030-01-10T09:00Z");
      await using system = await startSystem({ shop: appOf(1, sleep) }, { now });
      const billing = place === "a named service" ? system.client("shop/billing") : system.client("shop/plans")("a");
      await billing.run();
      for (const [at, script] of later.entries()) {
        await system.advance("2 d");
        hook = script;
        await system.upgrade("shop", appOf(upgrades ? at + 2 : 1, sleep));
        await billing.dates();
      }
      await system.advance(`${78 - 2 * later.length} d`);
      return await billing.dates();
    }

    const withValues: Script = (billing) => billing.every(on(1), { plan: new Plan(5), tags: new Set(["a"]) });
    const cancelsFirst: Script = (billing) => {
      billing.timer?.cancel();
      billing.timer = billing.every(on(1));
    };
    const cases: Record<string, [expected: string, first: Script, later: Script[], options?: Options]> = {
      "a timer without a name": ["02-01 03-01", sets(on(1)), [sets(on(1)), sets(on(1))]],
      "a period keeps its due time": ["02-09 03-11", sets("30 d"), [sets("30 d"), sets("30 d")]],
      "arguments that are made anew": ["02-01 03-01", withValues, [withValues, withValues]],
      "another name, and none": [
        "02-09 03-11",
        sets({ periodMs: "30 d", name: "a" }),
        [sets({ periodMs: "30 d", name: "b" }), sets("30 d")],
      ],
      "a name for a timer that had none": ["02-02 03-02", sets(on(1)), [sets(on(2, "a"))]],
      "another time without a name": ["01-11 02-20 03-20", sets(on(11)), [sets(on(20))]],
      "another time, which an upgrade sets": ["02-02 03-02", sets(on(1)), [sets(on(2))], { upgrades: true }],
      "two times, of which one is edited": ["02-01 02-03 03-01 03-03", sets(on(1), on(2)), [sets(on(3), on(1))]],
      "a second time is added in front": ["02-01 02-02 03-01 03-02", sets(on(1)), [sets(on(2), on(1))]],
      "two names with one schedule": ["02-01 02-01 03-01 03-01", sets(on(1, "a")), [sets(on(1, "b"), on(1, "a"))]],
      "doubles are cancelled": ["02-01 03-01", sets(on(1), on(1), on(1)), [sets(on(1))]],
      "a handler's timer with another time stays": [
        "02-01 02-02 03-01 03-02",
        sets(on(1)),
        [sets(on(1))],
        { inHandler: sets(on(2)) },
      ],
      "it stays beside a hook that cancels its own": [
        "02-01 02-02 03-01 03-02",
        cancelsFirst,
        [cancelsFirst],
        { inHandler: sets(on(2)) },
      ],
      "a timer with other arguments stays": [
        "02-01 02-01 03-01 03-01",
        (billing) => billing.every(on(1), new Plan(1)),
        [(billing) => billing.every(on(1), new Plan(2))],
      ],
      "an edit before the first firing": ["02-20 03-20", sets(on(10, "a")), [sets(on(20, "a"))]],
      "two edits before it": ["02-25 03-25", sets(on(10, "a")), [sets(on(20, "a")), sets(on(25, "a"))]],
      "an edit of a year's first firing": [
        "",
        sets({ cron: "0 0 10 1 *", name: "a" }),
        [sets({ cron: "0 0 20 1 *", name: "a" })],
      ],
      "an edit of a period to a date": ["02-20 03-20", sets({ periodMs: "30 d", name: "a" }), [sets(on(20, "a"))]],
    };
    for (const [title, [expected, ...run]] of Object.entries(cases))
      it(title, async () => assert.equal(await billsOf(...run), expected));

    for (const stored of [
      { cron: "0 0 0 ? 2 7#1", timeZone: "UTC" },
      { cron: "0 12 3 2 *", timeZone: "BST" },
    ])
      for (const cancels of [false, true])
        it(`a stored schedule is accepted again: ${Object.values(stored)}, cancelled first: ${cancels}`, async () => {
          const asEarlierRelease: Script = (billing) => {
            billing.timer = billing.every({ cron: "0 12 3 2 *" });
            Object.assign(touch(billing.timer), { timetable: { ...stored } });
          };
          const again: Script = (billing) => {
            if (cancels) billing.timer!.cancel();
            billing.timer = billing.every(stored);
          };
          assert.equal(await billsOf(asEarlierRelease, [again, again]), "02-03");
        });
  });

interface Options {
  readonly inHandler?: Script;
  readonly upgrades?: boolean;
}
