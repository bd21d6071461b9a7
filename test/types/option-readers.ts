/**
 * Code that takes the types of options and parameters from functions. It reads them with the types of version 0.3.0, and assigns the wider
 * values of 0.4.0. Compiled by contract.test.ts, and never run.
 */
import { app, client, effect, sharedNode, startNode } from "maceken";
import type {
  AppOptions,
  ClientOptions,
  Duration,
  EffectContext,
  EffectOptions,
  NodeOptions,
  Schedule,
  Turn,
} from "maceken";
import { browserClient, type BrowserOptions } from "maceken/browser";
import type { check, CheckOptions } from "maceken/check";
import type { postgresMessages, transaction } from "maceken/postgres";
import * as services from "maceken/services";
import type { simulate } from "maceken/sim";
import type { CrashOptions, System } from "maceken/testing";
import { Temporal } from "temporal-polyfill";

const hour = Temporal.Duration.from({ hours: 1 });

export function wrapNode(options: Parameters<typeof startNode>[0], shared: Parameters<typeof sharedNode>[0]): unknown {
  const named: NodeOptions<unknown>[] = [options, shared];
  const wider: typeof options = { ...options, maxTurnMs: "5s", keepArchive: hour, maxMessageBytes: "1MB" };
  const sum: number = (options.maxTurnMs ?? 0) * 2 + (shared.outboxQuotaBytes ?? 0);
  // @ts-expect-error a call is still checked
  void startNode({ ...options, maxTurnMs: true });
  // @ts-expect-error a call is still checked
  sharedNode<unknown>({ ...shared, maxMessageBytes: "much" });
  return [named, sum, startNode(wider), sharedNode(shared)];
}

export function wrapPage(named: BrowserOptions, taken: NonNullable<Parameters<typeof browserClient>[1]>): unknown {
  const names: string[] = [named.keep ?? "guest", taken.keep ?? "guest"];
  const wider: [BrowserOptions, typeof taken] = [{ keep: () => "ann" }, { keep: () => undefined }];
  // @ts-expect-error a call is still checked
  browserClient("/api", { keep: 17 });
  return [names, browserClient("/api", wider[0]), browserClient("/api", taken)];
}

type Taken<F extends (...args: never) => unknown, At extends number> = NonNullable<Parameters<F>[At]>;
type Built<C extends abstract new (...args: never) => unknown, At extends number = 0> = C extends abstract new (
  ...args: infer P
) => unknown
  ? NonNullable<P[At]>
  : never;

/** Compiles if a parameter's type can be read as `Earlier`, and takes `Wider`. */
type Both<Given extends Earlier, Earlier, Wider extends Partial<Given> | Given> = [Given, Wider];

type Hour = typeof hour;
type AnyTurn = Turn<{}>;
type AnySystem = System<{}>;

export type Functions = [
  Both<Taken<typeof client, 1>, ClientOptions, { deadlineMs: "5s" }>,
  Both<Taken<typeof effect, 1>, EffectOptions<never>, { timeoutMs: Hour }>,
  Both<Taken<typeof transaction, 2>, EffectOptions, { timeoutMs: Hour }>,
  Both<Taken<typeof postgresMessages, 1>, { pollMs?: Duration | undefined }, { pollMs: Hour }>,
  Both<Taken<typeof check, 1>, CheckOptions, { maxSeconds: "5s" }>,
  Both<Taken<typeof simulate, 1>, { faultyMs?: number | undefined }, { faultyMs: "5s" }>,
  Both<Taken<AnySystem["crash"], 1>, CrashOptions, { downMs: Hour }>,
  Both<Taken<AnySystem["advance"], 0>, Duration, Hour>,
  Both<Taken<AnyTurn["sleep"], 0>, Duration, Hour>,
  Both<Taken<AnyTurn["within"], 0>, Duration, Hour>,
  Both<Taken<AnyTurn["schedule"], 1>, Duration, Hour>,
  Both<Taken<AnyTurn["every"], 1>, Duration | Schedule, Hour>,
];

export type Constructors = [
  Both<Built<typeof services.Chord>, services.ChordOptions, { periodMs: "5s" }>,
  Both<Built<typeof services.Pastry>, services.PastryOptions, { periodMs: "5s" }>,
  Both<Built<typeof services.Silence>, services.SilenceOptions, { timeoutMs: "5s" }>,
  Both<Built<typeof services.Swim>, services.SwimOptions, { periodMs: "5s" }>,
  Both<Built<typeof services.HyParView>, services.HyParViewOptions, { periodMs: "5s" }>,
  Both<Built<typeof services.Plumtree>, services.PlumtreeOptions, { announceMs: "5s" }>,
  Both<Built<typeof services.TwoPhaseCommit>, services.TwoPhaseCommitOptions, { decideWithinMs: "5s" }>,
  Both<Built<typeof services.Sagas>, services.SagasOptions, { giveUpAfterMs: "5s" }>,
  Both<Built<typeof services.Dht, 1>, services.DhtOptions, { leaseMs: "5s" }>,
  Both<Built<typeof services.RandTree>, services.RandTreeOptions, { periodMs: "5s" }>,
  Both<Built<typeof services.Scribe>, services.ScribeOptions, { periodMs: "5s" }>,
  Both<Built<typeof services.Aggregation>, { delayMs?: number | undefined }, { delayMs: "5s" }>,
  Both<Built<typeof services.Summaries>, { delayMs?: number | undefined }, { delayMs: "5s" }>,
];

export function wrongCalls(turn: AnyTurn): void {
  // @ts-expect-error a call is still checked
  client("http://localhost/a", { deadlineMs: "soon" });
  // @ts-expect-error a call is still checked
  effect(() => {}, { timeoutMs: "soon" });
  // @ts-expect-error a call is still checked
  void turn.sleep("soon");
  // @ts-expect-error a call is still checked
  new services.Swim({ periodMs: "soon" });
}

const send = async (_context: EffectContext, customer: string): Promise<string> => customer;

/** With type arguments, the options can be read as in 0.4.0, and written as in 0.5.0. */
export function instantiated(
  options: Taken<typeof effect<typeof send>, 1>,
  node: Taken<typeof startNode<{}>, 0>,
): unknown {
  const slots: number = options.perKey === undefined ? 16 : options.perKey.concurrency;
  const wider: typeof options = { perKey: { key: (customer) => customer, rate: { count: 1, per: 5 } } };
  const later: [Taken<typeof app, 0>["fair"], Taken<typeof browserClient<{}>, 1>["paths"]] = [true, []];
  return [slots, effect(send, wider), node.log, later];
}

/** The program's own settings have the names of later options. */
export function ownSettings(
  run: { check: typeof check; simulate: typeof simulate },
  world: Taken<typeof check, 0>,
): void {
  interface Settings extends AppOptions {
    defaults: { currency: string };
  }
  const settings: Settings = { version: 1, defaults: { currency: "EUR" } };
  const own = { parts: ["wheel"], fair: "trade", failure: 3, rate: 10, markStarts: "no", perKey: 2, log: true };
  const more = { paths: { home: "/" }, reportWaiting: 5, faults: 2, maxTurnsInARow: "many", takeBackFrom: new Date() };
  const made = app({ ...settings, ...own });
  effect(send, { ...own, spacingMs: 1000 / own.rate });
  effect(send, { ...own, perKey: { ...own, key: (customer) => customer.trim(), concurrency: 2 } });
  void startNode({ ...own, ...more, app: made, name: "a", takeOver: true });
  sharedNode({ ...own, app: made, name: "a" });
  client("http://localhost/a", { ...more, deadlineMs: 5 });
  browserClient("/api", { ...more, deadlineMs: 5 });
  void [run.check(world, { ...more, maxDepth: 5 }), run.simulate(world, { ...more, faults: [], seeds: 5 })];
  // @ts-expect-error an option that is written in the call is still checked
  effect(send, { rate: 10 });
  // @ts-expect-error an option that is written in the call is still checked
  effect(send, { perKey: { key: String, concurrency: 2, rate: 10 } });
  // @ts-expect-error an option that is written in the call is still checked
  app({ version: 1, fair: "yes" });
}
