/**
 * Checks apps for which nobody has written a world. In each situation (situations.ts), two clients make one call each,
 * in every order of turns. Something is wrong if calls that are fine by themselves make a handler throw, leave a caller
 * waiting for ever, or end as they cannot when they come one at a time (one-at-a-time.ts).
 */
import { installTraps } from "../../sim/time/turn-traps.ts";
import { type ClientCall, everythingEnds, noHandlerThrows } from "../../sim/world/world-definition.ts";
import { SearchWatch, type WatchOptions } from "../search/search-watch.ts";
import type { CheckGap } from "../verdict/gaps.ts";
import { SearchNotes } from "../verdict/search-notes.ts";
import { promiseFact } from "./facts.ts";
import { forPeers, type GivenApp, type LeftOut, Offers } from "./offers.ts";
import { asIfOneAtATime, callInWords, isRefusal, OneAtATime } from "./one-at-a-time.ts";
import { mostTimers, type Reached, runsFrom } from "./runs.ts";
import type { Finding, Scenario } from "./scenario.ts";
import { leavesOf, type Situation, Situations, type Tried } from "./situations.ts";
import { clientNames, setupClient, Workbench } from "./workbench.ts";

export interface RaceSearch {
  /** "complete": all that was planned was searched. */
  readonly end: "complete" | "violated" | "stopped";
  /** The search is complete, no runs were cut, and some calls have overlapped. */
  readonly isWhole: boolean;
  /** The handler in the middle of which the search was stopped. */
  readonly stoppedIn: string | undefined;
  readonly gaps: readonly CheckGap[];
  /** What no made world covers, in words. */
  readonly bounds: string;
  readonly finding: Finding | undefined;
  /** That of the finding, or else a typical one. */
  readonly scenario: Scenario | undefined;
  readonly offers: Offers;
  /** By message, the calls that were made. */
  readonly calls: ReadonlyMap<string, readonly ClientCall[]>;
  readonly leftOut: readonly LeftOut[];
  readonly situations: number;
  readonly scenarios: number;
  readonly states: number;
}

/** In how many situations calls that behave alike are made to overlap. */
const mostAlike = 2;
const bounds = `not tried: other values and states, three calls at once, and more than ${mostTimers} timers in a run`;

/** Errors: MK_START_FAILED, MK_NONDETERMINISTIC. */
export async function findRaces(
  apps: readonly GivenApp[],
  { maxStates = Infinity, ...options }: WatchOptions & { readonly maxStates?: number | undefined },
): Promise<RaceSearch> {
  const removeTraps = installTraps();
  try {
    const watch = new SearchWatch(options);
    const offers = new Offers(apps);
    const passes: Pass[] = [];
    const notes = new SearchNotes();
    const sum = (count: (pass: Pass) => number): number => passes.reduce((all, pass) => all + count(pass), 0);
    let last: Finding | "complete" | "stopped" = "complete";
    let stoppedIn: string | undefined;
    let alone: Finding | undefined;
    for (const effectsFail of offers.results.size > 0 ? [false, true] : [false]) {
      if (last !== "complete") break;
      const pass = new Pass(new Workbench(apps, offers.effects(effectsFail)), offers, effectsFail);
      passes.push(pass);
      const steps = pass.search();
      const step = (): typeof last | undefined => {
        const { done, value } = steps.next();
        return done ? "complete" : (value ?? (sum(({ bench }) => bench.states) >= maxStates ? "stopped" : undefined));
      };
      const { model } = pass.bench;
      try {
        last = await watch.run(step, () => {});
        stoppedIn = model.endTurns();
        if (!effectsFail && stoppedIn === undefined) alone = pass.throwsAlone();
      } finally {
        model.release();
      }
      notes.add(model.notes, true);
    }
    if (typeof last !== "object" && alone !== undefined) last = alone;
    const [first] = passes as [Pass];
    const finding = typeof last === "object" ? last : undefined;
    return {
      end: typeof last === "object" ? "violated" : last,
      isWhole: last === "complete" && first.scenarios > 0 && passes.every(({ cut }) => cut.size === 0),
      stoppedIn,
      bounds,
      // The second pass lets effects fail.
      gaps: notes.gaps.filter(({ kind }) => kind !== "effect"),
      finding,
      scenario: finding?.scenario ?? first.typical,
      offers,
      calls: new Map(Array.from(first.made, ([name, calls]) => [name, [...calls.values()]])),
      leftOut: first.leftOut(last === "complete"),
      situations: first.situationCount,
      scenarios: sum(({ scenarios }) => scenarios),
      states: sum(({ bench }) => bench.states),
    };
  } finally {
    removeTraps();
  }
}

/** A search in which effects always succeed, or one in which they may also fail. */
class Pass {
  readonly bench: Workbench;
  /** By message and call in words. */
  readonly made = new Map<string, Map<string, ClientCall>>();
  typical: Scenario | undefined;
  situationCount = 0;
  scenarios = 0;
  readonly #offers: Offers;
  readonly #effectsFail: boolean;
  readonly #situations: Situations;
  readonly #searched = new Map<string, number>();
  readonly cut = new Set<string>();
  /** The messages that have changed something, or answered without a refusal. */
  readonly #worked = new Set<string>();
  #typicalRank = -1;

  constructor(bench: Workbench, offers: Offers, effectsFail: boolean) {
    this.bench = bench;
    this.#offers = offers;
    this.#effectsFail = effectsFail;
    this.#situations = new Situations(this.bench, offers);
  }

  /** Yields after each small piece of work. */
  *search(): Generator<Finding | undefined, undefined> {
    yield this.#withoutCalls();
    for (const situation of this.#situations.all()) {
      this.situationCount++;
      const usable: Tried[] = [];
      for (const tried of this.#situations.calls(situation)) {
        const waiting = tried.stuck === undefined ? [] : this.#neverAnswered(tried.stuck, situation);
        if (waiting.length === 0) usable.push(tried);
        else yield this.#waitsAlone(situation, tried);
      }
      for (const { offer, call, isRefused } of usable) {
        this.made.set(offer.name, (this.made.get(offer.name) ?? new Map()).set(callInWords(call), call));
        if (!isRefused) this.#worked.add(offer.name);
      }
      const hasTimers = this.bench.moves(situation.state).length > 0;
      for (const [at, one] of usable.entries()) {
        if (one.isLong && hasTimers) yield this.#overlap(situation, [one]);
        for (const other of usable.slice(at))
          if (this.#mayMeet(one, other)) yield this.#overlap(situation, [one, other]);
      }
      yield undefined;
    }
  }

  /** A call that makes a handler throw by itself. It is reported only if there is no race, which says more. */
  throwsAlone(): Finding | undefined {
    const { bench } = this;
    const { situation, call } = this.#situations.throwing ?? {};
    if (situation === undefined || call === undefined) return undefined;
    const { failed } = runsFrom(bench, bench.give(situation.state, 0, call), "one at a time");
    return (
      failed[0] && this.#finding(situation, [call], failed[0], noHandlerThrows, bench.model.failureIn(failed[0].state)!)
    );
  }

  /** What the nodes do by themselves when they are born. */
  #withoutCalls(): Finding | undefined {
    const start: Situation = { state: this.bench.first, setup: [], path: [], seen: [] };
    const [failed] = this.#effectsFail ? [] : runsFrom(this.bench, start.state, "overlapping").failed;
    return failed && this.#finding(start, [], failed, noHandlerThrows, this.bench.model.failureIn(failed.state)!);
  }

  /**
   * A message that services send to each other is a step of their protocol, such as `release`. A client that sent it in
   * the middle of their work would break any program. So it only meets calls to its own service that take several turns.
   */
  #mayMeet(one: Tried, other: Tried): boolean {
    const isLong = one.isLong || other.isLong;
    if (!isLong && (this.#effectsFail || (one.after ?? other.after) === undefined) && this.scenarios > 0) return false;
    if (![one, other].some(({ offer }) => this.#offers.internal.has(offer.method))) return true;
    return isLong && one.offer.node === other.offer.node && one.offer.service === other.offer.service;
  }

  #overlap(situation: Situation, tried: readonly Tried[]): Finding | undefined {
    const { bench } = this;
    const calls = tried.map(({ call }) => call);
    const [one, other] = calls.map(({ service, args, user }) =>
      leavesOf("", [service, args, user]).map(({ value }) => value),
    );
    const kind = [...tried.map(({ behaviour }) => behaviour), one!.map((value) => other?.indexOf(value))].join("|");
    // Most races need a call of several turns, and two calls that change something.
    const isPromising =
      tried.some(({ isLong }) => isLong) && tried.every(({ isLong, after }) => isLong || after !== undefined);
    if (!isPromising && !this.#isDue(kind, 1)) return undefined;
    const start = calls.reduce((state, call, client) => bench.give(state, client, call), situation.state);
    const serial = runsFrom(bench, start, "one at a time");
    const refusals = serial.settled.map(({ state }) =>
      calls
        .map((_, client) => bench.answer(state, client))
        .map((each) => each && isRefusal(each))
        .join(),
    );
    const ends = new Set(serial.settled.map(({ state }) => this.#situations.facts.of(state)));
    if (
      !this.#isDue(
        [kind, [...new Set(refusals)].sort(), ends.size, serial.failed.length, serial.stuck.length].join("|"),
        mostAlike,
      )
    )
      return undefined;
    this.scenarios++;
    const runs = runsFrom(bench, start, "overlapping");
    const found = (at: Reached, property: string, what: string): Finding =>
      this.#finding(situation, calls, at, property, what);
    const [failed] = runs.failed;
    if (failed !== undefined) return found(failed, noHandlerThrows, bench.model.failureIn(failed.state)!);
    for (const stuck of runs.stuck) {
      if (serial.stuck.length > 0 && !this.#isWrongToWait(stuck, situation)) continue;
      const what = bench.waitingInWords(stuck.state)!;
      if (what.includes("not in this world")) continue;
      return found(
        stuck,
        everythingEnds,
        `${what}\n${serial.stuck.length > 0 ? "no further call that was tried ends the wait" : "nobody waits if the calls come one at a time"}`,
      );
    }
    const hasEnded =
      runs.stuck.length > 0 ||
      runs.settled.some(({ state }) => calls.every((_, client) => bench.answer(state, client)));
    if (runs.isCut || serial.isCut || !hasEnded) this.cut.add(tried.map(({ offer }) => offer.name).join(" with "));
    if (serial.isCut) return undefined;
    for (const [client, { offer }] of tried.entries())
      if (runs.settled.some(({ state }) => bench.answer(state, client)?.ok)) this.#worked.add(offer.name);
    const judge = new OneAtATime(bench, this.#situations.facts, calls, serial.settled);
    for (const end of runs.settled) {
      const what = judge.wrongWith(end);
      if (what !== undefined) return found(end, asIfOneAtATime, what);
    }
    const rank = tried.filter(({ after }) => after).length * 4 + tried.filter(({ isLong }) => isLong).length;
    if (rank > this.#typicalRank && runs.stuck.length === 0)
      [this.#typicalRank, this.typical] = [rank, this.#scenario(situation, calls)];
    return undefined;
  }

  /** Counts a search of this kind, and returns false if there have been enough. */
  #isDue(kind: string, most: number): boolean {
    const count = this.#searched.get(kind) ?? 0;
    this.#searched.set(kind, count + 1);
    return count < most;
  }

  /** Callers may wait for a third, as for a lock. That one may also need a message for which no call could be made. */
  #isWrongToWait(stuck: Reached, situation: Situation): boolean {
    const { leftOut, internal } = this.#offers;
    const isMissing = [...leftOut].some(
      ([name, why]) => name.includes("/") && (why !== forPeers || !internal.has(name.split(".").at(-1)!)),
    );
    return !isMissing && this.#neverAnswered(stuck, situation).length > 0;
  }

  /** The clients that still wait after all further calls that help. */
  #neverAnswered({ state }: Pick<Reached, "state">, situation: Situation): number[] {
    const { bench } = this;
    const waitingIn = (at: Int32Array): number[] =>
      [...clientNames.keys()].filter((client) => bench.isWaiting(at, client));
    const waiting = waitingIn(state);
    const helper = waiting.includes(setupClient) ? 0 : setupClient;
    if (waiting.length === 0) return waiting;
    const answers = [...clientNames.keys()].flatMap((client) => leavesOf("answer", bench.answer(state, client)?.value));
    for (const offer of this.#offers.all)
      for (const call of this.#situations.candidates(offer, { state, seen: [...answers, ...situation.seen] })) {
        const { settled, stuck } = runsFrom(bench, bench.give(state, helper, call), "one at a time");
        const better = [...settled, ...stuck].find((each) => waitingIn(each.state).length < waiting.length);
        if (better !== undefined) return this.#neverAnswered(better, situation);
      }
    return waiting;
  }

  /** A call waits by itself, and no other ends that. It is wrong for certain only if no service could ever answer it. */
  #waitsAlone(situation: Situation, { offer, call, stuck }: Tried): Finding | undefined {
    const { facts, unusable } = this.#situations;
    const isKept = [...facts.of(stuck!.state).values()].some((values) => values.includes(promiseFact));
    if (isKept || this.#offers.all.some(({ defers }) => defers)) {
      unusable.set(
        offer.name,
        `${callInWords(call).slice(offer.node.length + 1)} waits, and no single further call ends that`,
      );
      return undefined;
    }
    const [alone] = runsFrom(this.bench, this.bench.give(situation.state, 0, call), "one at a time").stuck;
    return this.#finding(situation, [call], alone!, everythingEnds, this.bench.waitingInWords(alone!.state)!);
  }

  #scenario({ setup }: Situation, calls: readonly ClientCall[]): Scenario {
    return { setup, calls, effectsFail: this.#effectsFail };
  }

  #finding(situation: Situation, calls: readonly ClientCall[], at: Reached, property: string, what: string): Finding {
    return { property, what, scenario: this.#scenario(situation, calls), path: [...situation.path, ...at.path] };
  }

  leftOut(isComplete: boolean): LeftOut[] {
    const { all, leftOut } = this.#offers;
    const { unusable } = this.#situations;
    const idle = all.filter(({ name }) => isComplete && !this.#worked.has(name) && !unusable.has(name));
    return [
      ...leftOut,
      ...unusable,
      ...idle.map(
        ({ name }) =>
          [
            name,
            this.made.has(name)
              ? "every call that was tried was refused"
              : this.situationCount === 0
                ? "the nodes never come to rest, so no call was made"
                : "no values were found that its schemas accept",
          ] as const,
      ),
      ...Array.from(
        this.cut,
        (pair) => [pair, "there are too many orders or timers; only some runs were followed"] as const,
      ),
    ].map(([what, why]) => ({ what, why }));
  }
}
