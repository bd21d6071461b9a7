/**
 * Finds the states in which calls are made to overlap, and the calls that are worth making in each. It tries calls one
 * at a time, and keeps a few for each way in which a message behaves. Calls that throw or wait for ever by themselves
 * are named and left out, because the made-up values may be to blame.
 */
import type { Outcome } from "../../base/rejection.ts";
import { nameOfKey } from "../../base/service-key.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { differingColumns, type Facts, factsOf, StateFacts } from "./facts.ts";
import { callsToTry, type Offer, type Offers } from "./offers.ts";
import { callInWords, isRefusal, kindOf } from "./one-at-a-time.ts";
import { type Reached, runsFrom } from "./runs.ts";
import { isPlain } from "./shapes.ts";
import type { SeenValue } from "./small-values.ts";
import { type Move, setupClient, type Workbench } from "./workbench.ts";

/** A state in which nothing is under way, with the calls that lead to it. */
export interface Situation {
  readonly state: Int32Array;
  readonly setup: readonly ClientCall[];
  readonly path: readonly Move[];
  /** The arguments and answers of the setup, the latest first. */
  readonly seen: readonly SeenValue[];
}

/** A call, and what it does by itself in a situation. */
export interface Tried {
  readonly offer: Offer;
  readonly call: ClientCall;
  /** The same for calls that behave alike. */
  readonly behaviour: string;
  /** It takes several turns, or sets a timer. */
  readonly isLong: boolean;
  readonly isRefused: boolean;
  /** Where it succeeds and changes something, the state after it. */
  readonly after: Reached | undefined;
  /** Where it waits and nothing more can happen. */
  readonly stuck: Reached | undefined;
}

const mostSituations = 30;
/** Situations that show nothing new end the search earlier. */
const usualSituations = 10;
const mostAlike = 4;
/** How often a call is repeated to reach a limit, such as the last seat. */
const mostRepeats = 100;

export class Situations {
  readonly facts: StateFacts;
  /** By message, the first call that could not be used, and why. */
  readonly unusable = new Map<string, string>();
  /** The first call that throws by itself although its schemas accept it, and no made-up outcome of an effect is to blame. */
  throwing: { readonly situation: Situation; readonly call: ClientCall } | undefined;
  readonly #bench: Workbench;
  readonly #offers: Offers;
  readonly #tried = new Map<string, readonly Tried[]>();

  constructor(bench: Workbench, offers: Offers) {
    this.#bench = bench;
    this.#offers = offers;
    this.facts = new StateFacts(bench);
  }

  /** The situations, those with short setups first. */
  *all(): Iterable<Situation> {
    const { first } = this.#bench;
    const born = runsFrom(this.#bench, first, "one at a time").settled[0];
    if (born === undefined) return;
    const start: Situation = { state: born.state, setup: [], path: born.path, seen: [] };
    const [urgent, later, limits]: [Situation[], Situation[], [Situation, Tried][]] = [[start], [], []];
    const [states, behaviours, repeated] = [new Set<string>(), new Set<string>(), new Set<Offer>()];
    const isNew = ({ state }: Situation): boolean => states.size < states.add(state.join()).size;
    const isInternal = ({ method }: Offer): boolean => this.#offers.internal.has(method);
    while (states.size < mostSituations) {
      const next = urgent.shift() ?? (states.size < usualSituations ? later.shift() : undefined);
      if (next === undefined) break;
      if (!isNew(next)) continue;
      yield next;
      for (const tried of this.calls(next).toSorted(
        (a, b) => +isInternal(a.offer) - +isInternal(b.offer) || this.#wealth(b) - this.#wealth(a),
      )) {
        if (tried.after === undefined) continue;
        const isFirst = behaviours.size < behaviours.add(tried.behaviour).size;
        (isFirst ? urgent : later).push(this.#after(next, tried));
      }
      for (const tried of this.calls(next))
        if (tried.after !== undefined && tried.isLong && repeated.size < repeated.add(tried.offer).size)
          limits.push([next, tried]);
      if (next === start)
        urgent.push(
          ...this.#furnished(
            start,
            this.#offers.all.filter((offer) => !isInternal(offer)),
          ),
        );
    }
    for (const [situation, tried] of limits) {
      const last = this.#beforeLimit(situation, tried);
      if (last !== undefined && isNew(last)) yield last;
    }
  }

  /** The steps of a setup that sends each message twice, and so fills the state: accounts are opened, then loaded. */
  *#furnished(start: Situation, offers: readonly Offer[]): Iterable<Situation> {
    let at = start;
    for (const offer of [...offers, ...offers]) {
      const wealth = wealthOf(this.facts.of(at.state));
      const [best] = this.#callsOf(offer, at)
        .filter((each) => this.#wealth(each) > wealth)
        .sort((a, b) => this.#wealth(b) - this.#wealth(a));
      if (best !== undefined) yield (at = this.#after(at, best));
    }
  }

  #wealth({ after }: Tried): number {
    return after === undefined ? -1 : wealthOf(this.facts.of(after.state));
  }

  /** The situation in which a call that is repeated succeeds for the last time. Texts may have to be new each time. */
  #beforeLimit(start: Situation, first: Tried): Situation | undefined {
    const { offer, call } = first;
    let [before, at] = [start, this.#after(start, first)];
    let varies = false;
    for (let count = 2; count <= mostRepeats + 1; count++) {
      const fresh = {
        ...call,
        args: call.args.map((each, place) =>
          typeof each === "string" && place === call.args.findLastIndex((arg) => typeof arg === "string")
            ? `${each}${count}`
            : each,
        ),
      };
      let tried = this.#try(offer, varies ? fresh : call, at);
      if (tried?.after === undefined && count === 2) [tried, varies] = [this.#try(offer, fresh, at), true];
      if (tried?.after === undefined) return before;
      // Only a limit that the state or the handler names is worth many calls.
      if (
        count > 5 &&
        ![...this.#amounts(start), ...offer.literals].some(
          (each) => Number(each) >= count && Number(each) <= mostRepeats,
        )
      )
        break;
      [before, at] = [at, this.#after(at, tried)];
    }
    return undefined;
  }

  #after(from: Situation, { offer, call, after }: Tried): Situation {
    const answer = this.#bench.answer(after!.state, setupClient)!;
    const seen = [
      ...leavesOf("answer", answer.value).filter(({ value }) => !/\s/.test(String(value))),
      ...(offer.service === undefined ? [{ where: offer.key, value: call.service }] : []),
      ...call.args
        .flatMap((each, at) => leavesOf(offer.parameters[at]!.name, each))
        .filter(({ value }) => typeof value === "string"),
    ];
    return {
      state: this.#bench.give(after!.state, setupClient, undefined),
      setup: [...from.setup, call],
      path: [...from.path, ...after!.path],
      seen: [...seen, ...from.seen.slice(0, 20)],
    };
  }

  #amounts({ state }: Pick<Situation, "state">): number[] {
    return [...this.facts.of(state)].flatMap(([column, values]) =>
      column.endsWith(".keys()")
        ? []
        : values
            .flatMap((value) => (typeof value === "number" ? [value] : []))
            .concat(values.length > 2 ? [values.length] : []),
    );
  }

  /** All calls of a message that are tried in a state. */
  candidates(offer: Offer, situation: Pick<Situation, "state" | "seen">): ClientCall[] {
    const [keys, texts]: [SeenValue[], SeenValue[]] = [[], []];
    for (const [where, values] of this.facts.of(situation.state)) {
      const isKey = /\.keys\(\)$|\.id$/.test(where);
      for (const value of values.slice(0, 3))
        if (isKey || (typeof value === "string" && where.endsWith("[]"))) (isKey ? keys : texts).push({ where, value });
    }
    for (const { state } of this.#bench.nodeStates(situation.state))
      for (const service of state.services.values())
        for (const [where, field] of Object.entries(service))
          if (isPlain(field)) for (const value of Object.keys(field).slice(0, 3)) keys.push({ where, value });
    const answers = situation.seen.filter(({ where }) => where.startsWith("answer"));
    const isKept = ({ value }: SeenValue): boolean => keys.some((key) => key.value === value);
    return callsToTry(offer, {
      keys: [...answers.filter(isKept), ...keys, ...situation.seen, ...texts],
      amounts: this.#amounts(situation),
    });
  }

  /** The calls that are worth making in a situation. */
  calls(situation: Situation): Tried[] {
    return this.#offers.all.flatMap((offer) => this.#callsOf(offer, situation));
  }

  #callsOf(offer: Offer, situation: Situation): readonly Tried[] {
    const key = `${offer.name} ${situation.state.join()}`;
    const known = this.#tried.get(key);
    if (known !== undefined) return known;
    const alike = new Map<string, Tried[]>();
    for (const call of this.candidates(offer, situation)) {
      const tried = this.#try(offer, call, situation);
      if (tried !== undefined) alike.set(tried.behaviour, [...(alike.get(tried.behaviour) ?? []), tried]);
    }
    const kept = [...alike.values()].flatMap(fewOf);
    // Two that wait for each other: a transfer from ann to ben, and one from ben to ann.
    for (const { call, isLong, after } of [...kept]) {
      const mirror = isLong && after !== undefined ? mirrorOf(offer, call) : undefined;
      const tried = mirror && this.#try(offer, mirror, situation);
      if (tried !== undefined && !tried.isRefused) kept.push(tried);
    }
    this.#tried.set(key, kept);
    return kept;
  }

  #try(offer: Offer, call: ClientCall, situation: Situation): Tried | undefined {
    const { state } = situation;
    const bench = this.#bench;
    const { settled, stuck, failed, isCut } = runsFrom(bench, bench.give(state, setupClient, call), "one at a time");
    const hasCalled = ({ path }: Reached): boolean => path[0]?.kind === "call";
    const ends = settled.filter(hasCalled);
    const [waiting, thrown] = [
      stuck.find(hasCalled),
      failed.find(({ path }) => path.some(({ kind }) => kind === "call")),
    ];
    const isVouchedFor = ({ parameters }: Offer): boolean => parameters.every(({ schema }) => schema !== undefined);
    if (
      thrown !== undefined &&
      isVouchedFor(offer) &&
      ![...situation.path, ...thrown.path].some(({ kind }) => kind === "effect")
    )
      this.throwing ??= { situation, call };
    const absent =
      waiting &&
      /[^ ]+ waits for ([^ ]+), which is not in this world/.exec(bench.model.waiting(waiting.state) ?? "")?.[1];
    const why =
      (thrown &&
        `throws by itself: ${bench.model
          .failureIn(thrown.state)!
          .split("\n")
          .filter((line, at) => at === 0 || /^\s*at /.test(line))
          .slice(0, 2)
          .map((line) => line.trim())
          .join(" ")}`) ??
      (absent && `waits for the node ${absent}; add its app, as ${absent}.ts or ${absent}=FILE`) ??
      (isCut || (ends.length === 0 && waiting === undefined) ? "does not end within the bounds of a run" : undefined);
    if (why !== undefined) {
      if (!this.unusable.has(offer.name))
        this.unusable.set(offer.name, `${callInWords(call).slice(offer.node.length + 1)} ${why}`);
      return undefined;
    }
    for (const { path } of ends)
      for (const { kind, words } of path)
        if (kind === "message" || kind === "local")
          this.#offers.internal.add(/^\S+?\.([\w$]+)\(/.exec(words)?.[1] ?? "");
    const answerAt = (end: Reached): Outcome<unknown> => bench.answer(end.state, setupClient)!;
    const end = ends.find((each) => !isRefusal(answerAt(each))) ?? ends[0];
    if (end === undefined)
      return {
        offer,
        call,
        behaviour: `${offer.name} waits`,
        isLong: true,
        isRefused: false,
        after: undefined,
        stuck: waiting,
      };
    const changed = differingColumns(this.facts.of(state), this.facts.of(end.state));
    const columns = new Set(
      changed.map((column) =>
        column.replaceAll(/\("[^"]*"\)/g, "()").replace(offer.service === undefined ? /\/[^.]*/ : /^$/, ""),
      ),
    );
    const answer = answerAt(end);
    const kind = typeof answer.value === "string" || isPlain(answer.value) ? isRefusal(answer) : kindOf(answer);
    return {
      offer,
      call,
      behaviour: `${offer.name} ${kind} ${end.path.length} ${[...columns].sort().join()}`,
      isLong: end.path.length > 1 || waiting !== undefined || bench.moves(end.state).length > bench.moves(state).length,
      isRefused: !answer.ok,
      after: changed.length > 0 && !isRefusal(answer) ? end : undefined,
      stuck: waiting,
    };
  }
}

/** Of calls that behave alike: the first, and those that differ from it in one place only, by as much as possible. */
function fewOf([first, ...others]: readonly Tried[]): Tried[] {
  const values = ({ call }: Tried): unknown[] =>
    leavesOf("", [call.service, call.args, (call.user as { id?: unknown })?.id ?? call.user]).map(({ value }) => value);
  const base = values(first!);
  const byPlace = new Map<number, Tried>();
  if (first!.after !== undefined || first!.isLong)
    for (const other of others) {
      const its = values(other);
      const [place, ...more] = [...its.keys()].filter((at) => its[at] !== base[at]);
      if (place === undefined || more.length > 0) continue;
      const known = byPlace.get(place);
      if (known === undefined || (typeof its[place] === "number" && its[place] > Number(values(known)[place])))
        byPlace.set(place, other);
    }
  return [first!, ...[...byPlace.values()].slice(0, mostAlike - 1)];
}

/** The call with its first two texts exchanged, if they are of one kind. The key of a keyed service counts as one. */
function mirrorOf({ service, named }: Offer, call: ClientCall): ClientCall | undefined {
  const [one, other] = [service === undefined ? call.service : undefined, ...call.args].filter(
    (each) => typeof each === "string",
  );
  const isMadeUp = (kind: RegExp): boolean => kind.test(one!) === kind.test(other!);
  if (other === undefined || one === other || !isMadeUp(/^(?:ann|ben)$/) || !isMadeUp(/^[ab]$/)) return undefined;
  if (service === undefined && named.includes(other)) return undefined;
  const args = call.args.map((each) => (each === one ? other : each === other ? one : each));
  return { ...call, args, service: service ?? nameOfKey(other) ?? call.service };
}

export function leavesOf(name: string, value: unknown): SeenValue[] {
  return [
    ...factsOf([
      [name, Array.isArray(value) ? Object.fromEntries(value.map((each, at) => ["_".repeat(at + 1), each])) : value],
    ]),
  ].flatMap(([where, values]) => values.map((each) => ({ where, value: each })));
}

/** Grows with the number of things in a state, and less with their amounts. */
function wealthOf(facts: Facts): number {
  return [...facts.values()]
    .flat()
    .reduce<number>(
      (sum, value) => sum + 1 + (typeof value === "number" && value > 0 && value < 1e9 ? Math.log10(1 + value) : 0),
      0,
    );
}
