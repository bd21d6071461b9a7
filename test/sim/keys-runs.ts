/**
 * Simulated runs in which processes die during an erasure or the rebuild of lists. Random faults would rarely hit those few turns, so
 * the run watches its own trace and plants a death shortly after such a turn.
 */
import { nameOfPart } from "#maceken/base/part.js";
import {
  app,
  type Group,
  list,
  type MaceKenError,
  type Messages,
  peer,
  peerKeys,
  ref,
  Service,
  volatile,
} from "#maceken/index.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { drawPlan } from "#maceken/sim/faults/fault-plan.js";
import { powerOutcomes } from "#maceken/sim/machines/power-outcomes.js";
import { drawSettings } from "#maceken/sim/machines/world-settings.js";
import {
  always,
  eventuallyAlways,
  maskedFaults,
  world,
  type WorldDefinition,
  type WorldView,
} from "#maceken/sim/sim.js";
import { between, oneOf, SeededChoices } from "#maceken/sim/time/choices.js";
import { World } from "#maceken/sim/world.js";

/** Both take three turns to erase or rebuild. */
const sizes = { erased: 410, kept: 405 };

/** Describes rows, so that a missing or an outdated one shows: `405 rows of 1 kind`. */
function formatRows(rows: readonly string[]): string {
  return `${rows.length} rows of ${new Set(rows).size} kind`;
}

/** Parts of two versions run in this process and share the classes, so a reader looks for the lists that its own app has. */
function readRows(groupOf: (lists: typeof Ticket.lists) => Group<never, string>): string[] {
  for (const lists of Object.values(listsByWay)) {
    try {
      return groupOf(lists).page({ limit: 1_000 }).rows;
    } catch (error) {
      if ((error as MaceKenError).code !== "MK_LIST_REFUSED") throw error;
    }
  }
  throw new Error("the app has none of the lists");
}

class Org extends Service {
  static readonly messages: Messages<Org> = { signUp: { creates: true }, fill: true, leave: true, audit: true };
  readonly name: string;
  readonly seen = new Set<string>();
  constructor(name: string) {
    super();
    this.name = name;
  }
  signUp() {}
  fill(count: number, title: string) {
    for (let id = 1; id < count; id++) void ref(Ticket, this.name, `${id}`).create(title);
    return ref(Ticket, this.name, "0").create(title);
  }
  leave() {
    this.turn.erase();
    // This message of the node to itself has to wait for the erasure.
    void ref(Org, this.name).signUp();
  }
  audit() {
    this.seen.add(formatRows(readRows((lists) => lists.own())));
  }
}

function listsWith(entry: (ticket: Ticket) => string) {
  return {
    own: list((ticket: Ticket) => ({ row: entry(ticket) })),
    all: list((ticket: Ticket) => ({ group: [ticket.title], row: entry(ticket) }), { global: true }),
  };
}

const listsByWay = {
  plain: listsWith(() => "old"),
  // A restart changes these rows, which the start notices in its sample. Unlike an upgrade, the reference run can repeat that.
  restart: listsWith((ticket) => (ticket.isWarm ? "old" : "new")),
  upgrade: {
    own: list((_: Ticket) => ({ row: "new" })),
    all: list((ticket: Ticket) => ({ group: [ticket.title], row: "new" }), { global: true }),
  },
};

class Ticket extends Service {
  static readonly messages: Messages<Ticket> = { create: { creates: true } };
  static lists: (typeof listsByWay)["plain"];
  isWarm: boolean = volatile(() => false);
  title = "";
  constructor(_org: string, _id: string) {
    super();
  }
  create(title: string) {
    this.title = title;
    this.isWarm = true;
    if (title === "erased") this.turn.schedule(this.remind, "1 d");
  }
  private remind() {}
}

class Reports extends Service {
  static readonly messages: Messages<Reports> = { watch: true, audit: true };
  readonly seen = new Set<string>();
  org = "";
  watch(org: string) {
    this.org = org;
  }
  /** These messages come before the first batch of a rebuild, so they have to wait. */
  restarted() {
    if (this.org === "") return;
    void ref(this).audit();
    void ref(Org, this.org).audit();
  }
  audit() {
    this.seen.add(formatRows(readRows((lists) => lists.all("kept"))));
  }
}

/** An app takes the lists that its class has at that moment. */
function deskOf(version: number, lists: keyof typeof listsByWay) {
  Ticket.lists = listsByWay[lists];
  // Rows that read a volatile field would change with each sleep, and not only with a restart.
  const sleep = lists !== "restart";
  return app({ version })
    .service("reports", () => new Reports())
    .keyed("orgs/:org", Org)
    .keyed("orgs/:org/tickets/:id", Ticket, { sleep });
}

type Desk = ReturnType<typeof deskOf>;

class Customer extends Service {
  readonly org: string;
  readonly scenario: KeysScenario;
  isDone = false;
  constructor(org: string, scenario: KeysScenario) {
    super();
    this.org = org;
    this.scenario = scenario;
  }
  born() {
    void this.turn.send(this.scenario === "erasure" ? this.leaveAndReturn : this.fill);
  }
  private async leaveAndReturn() {
    const org = peerKeys<Desk>("desk").orgs(this.org);
    await org.signUp();
    await org.fill(sizes.erased, "erased");
    // The messages behind `leave` are in the channel already, so they have to step aside.
    await Promise.all([org.leave(), org.signUp(), org.fill(2, "again")]);
    await org.audit();
    this.isDone = true;
  }
  private async fill() {
    const org = peerKeys<Desk>("desk").orgs(this.org);
    await org.signUp();
    await org.fill(sizes.kept, "kept");
    await peer<Desk>("desk").reports.watch(this.org);
    this.isDone = true;
  }
}

export const keysScenarios = ["erasure", "rebuild after an upgrade", "rebuild after a restart"] as const;
export type KeysScenario = (typeof keysScenarios)[number];

function worldOf(scenario: KeysScenario, parts: number, org: string): WorldDefinition {
  const expected = `${scenario === "erasure" ? 2 : sizes.kept} rows of 1 kind`;
  const seen = (view: WorldView): string[] => [
    ...(view.service<Org>("desk/orgs", org)?.seen ?? []),
    ...(view.service<Reports>("desk/reports")?.seen ?? []),
  ];
  return world({
    nodes: {
      desk: { app: deskOf(1, scenario === "rebuild after a restart" ? "restart" : "plain"), parts },
      crm: app({ version: 1 }).service("customer", () => new Customer(org, scenario)),
    },
    properties: [
      always("readers see whole lists", (view) => seen(view).every((each) => each === expected) || seen(view).join()),
      eventuallyAlways(
        "all has been read",
        (view) =>
          view.service<Customer>("crm/customer")!.isDone &&
          seen(view).length === (scenario === "erasure" ? 1 : 2) &&
          view.services<Ticket>("tickets").every(({ title }) => title !== "erased"),
      ),
    ],
  });
}

export interface KeysRun {
  /** Empty if nothing is. */
  readonly wrong: string;
  /** How many starts found the work half done. */
  readonly resumed: number;
  /** How many turns had to wait. */
  readonly postponed: number;
  readonly powerLosses: number;
}

const upgraded = deskOf(2, "upgrade") as unknown as AppDefinition;
const horizonMs = 300;
const maxDeaths = 5;

export async function keysRun(scenario: KeysScenario, parts: number, seed: number): Promise<KeysRun> {
  const choices = new SeededChoices(seed);
  const names = Array.from({ length: parts }, (_, index) => nameOfPart("desk", index));
  const drawn = drawSettings(choices, horizonMs);
  const isUpgrade = scenario === "rebuild after an upgrade";
  const counts = { resumed: 0, postponed: 0, deaths: 0 };
  let isFilled = false;

  const kill = (name: string): void => {
    const power = oneOf(choices, [undefined, "torn", ...powerOutcomes] as const, "kill");
    const again = choices.choose(4, "kill") === 0 ? [choices.choose(60, "kill")] : [];
    const death = { power, downMs: between(choices, 1, 50, "kill"), again };
    run.machines.get(name)!.dieSoon(death, choices.choose(6, "kill"));
  };
  const restartAll = (): void => {
    const old = names.filter((name) => run.machines.get(name)!.process?.app.version !== 2);
    for (const name of isUpgrade ? old : names) run.machines.get(name)!.move(between(choices, 1, 50, "kill"));
    // A move does nothing to a part that is just starting.
    if (isUpgrade && old.length > 0) run.timeline.after(500, undefined, restartAll);
  };
  const onTrace = ({ node, what }: { node: string; what: string }): void => {
    if (what.includes("has to wait")) counts.postponed++;
    if (!isFilled && scenario !== "erasure" && node === "crm" && run.machines.get("crm")!.kernel !== undefined) {
      isFilled = (run.machines.get("crm")!.kernel!.view.state.services.get("customer") as Customer).isDone;
      if (isFilled) run.timeline.after(1, undefined, restartAll);
    }
    if (!/^turn \d+ {2}(a batch of|\S+\.leave\()/.test(what) || counts.deaths >= maxDeaths) return;
    // Turns take no simulated time, so without this pause all batches would be in one write.
    run.machines.get(node)!.process!.stall(drawn.maxSyncMs);
    if (choices.choose(2, "kill") === 0) return;
    counts.deaths++;
    // Now and then the victim is part 0, which is receiving the rows.
    kill(choices.choose(4, "kill") === 0 ? "desk" : node);
  };

  // With volatile rows, a crash while keys are made would leave some of them old and some new.
  const kinds = scenario === "rebuild after a restart" ? [] : maskedFaults.filter((kind) => kind !== "clock jump");
  const run: World = new World(worldOf(scenario, parts, oneOf(choices, ["acme", "a@b", "東", "zed"], "org")), {
    choices,
    settings: {
      ...drawn,
      audit: "off",
      linkLatencyMs: 0.5,
      linkJitterMs: 1,
      limits: { ...drawn.limits, turnsPerStep: oneOf(choices, [1, 1, 5], "steps") },
    },
    plan: [
      ...drawPlan(choices, { nodes: [...names, "crm"], parts: parts > 1 ? names : [], kinds, horizonMs, maxFaults: 3 }),
      // Only a plan with a move lets processes stop cleanly.
      { kind: "move", node: "crm", atMs: 0, downMs: 1 },
    ],
    faultyUntilMs: 20_000,
    settleMs: 60_000,
    // The reference run knows only one version.
    checksReference: !isUpgrade,
    trace: onTrace,
    tampering: {
      deployed: (name, first) => (isUpgrade && isFilled && name !== "crm" ? upgraded : first),
      started: ({ view }) => {
        if (!view.hasState) return;
        const isHalfBuilt = [...(view.state.lists?.values() ?? [])].some(
          ({ rebuild }) => rebuild !== undefined && (rebuild.after !== "" || rebuild.ahead.size > 0),
        );
        if (isHalfBuilt || view.state.erasing !== undefined) counts.resumed++;
      },
    },
  });
  await run.run();
  return {
    wrong: run.violation === undefined ? "" : `${run.violation.property}: ${run.violation.what}`,
    resumed: counts.resumed,
    postponed: counts.postponed,
    powerLosses: [...run.machines.values()].reduce((sum, machine) => sum + machine.counts.powerLosses, 0),
  };
}
