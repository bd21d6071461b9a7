/**
 * Compares the stored version of an async function with the current one, and says what the edit means for a call that
 * waits at one of its awaits. The other files of this folder each answer one of the questions.
 */
import type {
  AwaitHints,
  FlowAction,
  FlowAwait,
  FlowHints,
  FunctionFlow,
  InitialValue,
  StoredAwaits,
} from "../../base/frame-class.ts";
import { findNewLoops } from "./changed-loops.ts";
import {
  type AwaitPairs,
  areSequential,
  type CodeAwait,
  type CodeVersion,
  codeVersionOf,
  fixedBlocksOf,
  haveOppositeConditions,
  inlinedFor,
  precedes,
  spellTerm,
} from "./code-version.ts";
import { actionsAround, findMovedAction, isAwaitedElsewhere, type PlaceDoubt } from "./moved-actions.ts";
import { findMovedStep, findRegroupedAwait, isInOtherBranch, type MovedStep } from "./moved-steps.ts";
import { guessActions } from "./older-actions.ts";
import { reconstructVersion } from "./older-versions.ts";
import { pairAwaits } from "./paired-awaits.ts";
import { findRedefinedVariable } from "./redefined-variables.ts";
import { currentNames, findExchangedNames, type FunctionRenames } from "./renamed-names.ts";

/** How the values of an old frame become those of a new one. A *content* is a site's description of a field. */
export interface FrameChanges {
  /** For contents of the old site, what the new site calls them. */
  readonly contents: ReadonlyMap<string, string>;
  /** The values of variables that the old frame may lack. */
  readonly initial: readonly InitialValue[];
  /** The contents that the heads of new loops declare. An old variable of the same name is another one. */
  readonly counters: readonly string[];
}

const displaced = "has moved, and another such call is in its place now";

export class FunctionEdit {
  readonly old: CodeVersion;
  readonly current: CodeVersion;
  readonly pairs: AwaitPairs;
  readonly #stored: StoredAwaits;
  readonly #flow: FunctionFlow;
  readonly #hints: FlowHints;
  /** What the names of the old version have become. */
  readonly #names: readonly string[];
  readonly #renames: FunctionRenames;

  /** `inner`: the number of the stored function among the inner functions. */
  constructor(stored: StoredAwaits, inner: number, flow: FunctionFlow, hints: FlowHints, renames: FunctionRenames) {
    this.#stored = stored;
    this.#flow = flow;
    this.#hints = hints;
    this.#renames = renames;
    this.current = codeVersionOf(flow);
    if (stored.flow === undefined) {
      const awaits = new Map(this.current.awaits.map((each) => [each, this.#hintsOf(each)]));
      this.#names = [];
      this.old = reconstructVersion(stored, inner, awaits, renames);
    } else {
      this.#names = currentNames(stored.flow, flow, renames);
      const old = codeVersionOf(stored.flow, this.#names);
      this.old = codeVersionOf(inlinedFor(stored.flow, this.#names, old, this.current), this.#names);
      this.current = codeVersionOf(inlinedFor(flow, flow.names, this.current, old));
    }
    this.pairs = pairAwaits(this.old, this.current);
  }

  /** Says why a call that has waited at `from` must not continue at `to`; undefined if nothing speaks against it. */
  whyWrong(from: CodeAwait, to: CodeAwait): string | undefined {
    const moved = findMovedStep(this.old, from, this.current, to, this.pairs);
    if (moved?.isCertain) return this.#formatMove(moved);
    const regrouped = findRegroupedAwait(from, to, this.pairs);
    if (regrouped !== undefined)
      return `is in a loop that was merged with, or split from, that of the await in line ${this.#hints.lines[regrouped.index]}`;
    if (isInOtherBranch(this.old, from, this.current, to)) return "is in another branch now";
    const isTaken = [...this.pairs].some(([old, now]) => (old === from) !== (now === to));
    return isTaken ? displaced : undefined;
  }

  #formatMove({ step, isSkipped, isCertain }: MovedStep): string {
    const what = `the ${step.kind === "await" ? "await" : "statement"} in line ${this.#hints.lines[step.index]}`;
    return `has changed places with ${what}, which the call ${isCertain ? "would" : "may"} ${isSkipped ? "skip" : "repeat"}`;
  }

  /** Finds a step that has moved past the await by what it does, whatever its text. */
  findMovedAction(from: CodeAwait, to: CodeAwait): PlaceDoubt | undefined {
    const { flow, sites } = this.#stored;
    const { actions } = this.#flow;
    if (flow === undefined || actions === undefined) return undefined;
    const renames = new Map([...this.#renames, ...flow.names.map((name, at) => [name, this.#names[at]!] as const)]);
    const rename = (name: string): string => renames.get(name) ?? name;
    const renamed = ({ name, of, via, traits }: FlowAction): Omit<FlowAction, "kind"> => ({
      name: of === "." ? rename(name) : name,
      of: of && rename(of),
      via: via && rename(via),
      traits: traits.map(rename),
    });
    const olds =
      flow.actions === undefined
        ? actionsAround(from, this.old, guessActions(this.old, sites, from.inner, this.current, actions))
        : actionsAround(from, this.old, flow.actions).map((each) => ({ ...each, ...renamed(each) }));
    // A call that has begun without a caller does not get one.
    const callers = flow.actions?.callers && actions.callers;
    const news = actionsAround(to, this.current, { ...actions, callers });
    if (!this.pairs.has(from) && isAwaitedElsewhere(olds, news, from, to)) return { text: displaced, isCertain: true };
    return findMovedAction(olds, news, this.#hints.lines);
  }

  /** Says which variable may have another meaning now. */
  noteOnValues(from: CodeAwait, to: CodeAwait): string | undefined {
    const { flow } = this.#stored;
    if (flow === undefined) return undefined;
    const name = findRedefinedVariable(
      { at: from, version: this.old, flow, names: this.#names },
      { at: to, version: this.current, flow: this.#flow, names: this.#flow.names },
    );
    if (name === undefined) return undefined;
    return `keeps the old value of \`${name}\`, although its definition and its use have both changed; if it means something else now, give it a new name`;
  }

  /** Says what a person should check about a pair. */
  noteOn(from: CodeAwait, to: CodeAwait): string | undefined {
    if (this.isByRank(from, to))
      return "was found among equal calls by its position alone, because a release before 0.6.0 has stored the call";
    const moved = findMovedStep(this.old, from, this.current, to, this.pairs);
    if (moved !== undefined) return this.#formatMove(moved);
    if (haveOppositeConditions(from, to)) return "has the opposite condition now, which the call does not test again";
    const counter = this.#findRestartedCounter(from, to);
    if (counter !== undefined)
      return `keeps the value of \`${counter}\`, although its loop starts with another one now`;
    const { flow } = this.#stored;
    const exchanged = flow && findExchangedNames(flow, this.#flow, this.#names, describedIn(flow, from).variables);
    if (exchanged !== undefined)
      return `keeps the value of \`${exchanged[0]}\` under that name, although \`${exchanged[1]}\` has its definition now`;
    const countFinally = ({ blocks }: CodeAwait): number =>
      blocks.filter(({ kind, code }) => kind === "try" && code === "finally").length;
    if (countFinally(to) > countFinally(from))
      return "has a new `finally` block, which runs although the call has skipped any new code before the await";
    return undefined;
  }

  /** Finds a variable of a `for` loop around the await whose first value has changed, as from 0 to 1. */
  #findRestartedCounter(from: CodeAwait, to: CodeAwait): string | undefined {
    const { flow } = this.#stored;
    if (flow === undefined) return undefined;
    const old = countersAt(from, flow, this.#names);
    const now = countersAt(to, this.#flow, this.#flow.names);
    return [...old.keys()].find((name) => now.has(name) && now.get(name) !== old.get(name));
  }

  /** Whether nothing but the order of the source tells the await from others. */
  isByRank(from: CodeAwait, to: CodeAwait): boolean {
    if (this.old.hasFlow) return false;
    if (from.code === to.code) return this.equalsOf(to).length > 1;
    return !areSequential(this.current.awaits.filter(({ call }) => call === to.call));
  }

  /** The awaits of the new version that have the same expression and the same fixed blocks. */
  equalsOf(like: CodeAwait): CodeAwait[] {
    return this.current.awaits.filter((each) => each.code === like.code && fixedBlocksOf(each) === fixedBlocksOf(like));
  }

  /** Undefined if the blocks around the await have changed too much. */
  changesOf(from: CodeAwait, to: CodeAwait): FrameChanges | undefined {
    const added = findNewLoops(from, to, this.pairs);
    if (added === undefined) return undefined;
    const contents = new Map(this.#renamedContents(from));
    const fixed = ({ blocks }: CodeAwait): number[] => blocks.flatMap(({ kind }, at) => (kind === "fixed" ? [at] : []));
    const [, , , ...fields] = this.#stored.sites.find(([at]) => at === from.at)!;
    let valueCount = 0;
    for (const field of fields) {
      const [, content, role, subject, repeats] = /^[^~].*=((\w+) (\w+)('*))$/.exec(field) ?? [];
      if (subject === undefined) continue;
      const isHash = subject.length === 12;
      const now = isHash
        ? this.#currentHash(subject, valueCount++, from, to)
        : fixed(to)[fixed(from).indexOf(Number(subject))];
      // The frame has the state of a block that is gone, such as resources that `using` must dispose of.
      if (now === undefined) return undefined;
      contents.set(content!, `${role} ${now}${repeats}`);
    }
    const isAdded = (at: number | undefined): boolean => at !== undefined && added.includes(to.blocks[at]!);
    const skipsAwait = this.#skipsNewAwait(to);
    const initial = this.#hintsOf(to).initial.filter(
      ({ loops, isAssigned }) => loops.every(isAdded) && !(isAssigned && skipsAwait),
    );
    return { contents, initial, counters: initial.filter(({ head }) => isAdded(head)).map(({ content }) => content) };
  }

  /** Whether the new version has an await on the regular way to `to` that the call has not made. */
  #skipsNewAwait(to: CodeAwait): boolean {
    const paired = new Set(this.pairs.values());
    return this.current.awaits.some((each) => precedes(each, to) && each.inCatch === undefined && !paired.has(each));
  }

  #renamedContents(from: CodeAwait): [string, string][] {
    const { flow } = this.#stored;
    if (flow === undefined) return [];
    const { variables } = describedIn(flow, from);
    const now = contentsOf(variables, this.#names);
    return contentsOf(variables, flow.names).map((content, index) => [content, now[index]!]);
  }

  /** The hash of an unfinished expression changes with the names in it. */
  #currentHash(hash: string, position: number, from: CodeAwait, to: CodeAwait): string {
    const { flow } = this.#stored;
    if (flow === undefined) return hash;
    const code = spellTerm(describedIn(flow, from).values![position]![1], this.#names);
    const values = describedIn(this.#flow, to).values ?? [];
    const equal = values.flatMap(([each, term]) => (spellTerm(term, this.#flow.names) === code ? [each] : []));
    return new Set(equal).size === 1 ? equal[0]! : hash;
  }

  #hintsOf(each: CodeAwait): AwaitHints {
    return this.#hints.awaits[this.#flow.awaits.indexOf(describedIn(this.#flow, each))]!;
  }
}

function describedIn({ awaits }: FunctionFlow, { index }: CodeAwait): FlowAwait {
  return awaits.find(({ point }) => point === index)!;
}

/** The variables that the `for` loops around an await declare, each with the code that gives it its first value. */
function countersAt(at: CodeAwait, flow: FunctionFlow, names: readonly string[]): Map<string, string | undefined> {
  const variables = describedIn(flow, at).blocks.flatMap(({ declares = [] }) => declares);
  return new Map(
    variables.map((variable) => {
      const definition = flow.points.find(({ writes }) => writes?.includes(variable));
      return [names[variable]!, definition && spellTerm(definition.term, names)];
    }),
  );
}

/** Writes `FlowAwait.variables` in the notation of sites. */
function contentsOf(variables: readonly number[], names: readonly string[]): string[] {
  return variables.map((variable) => {
    if (variable < 0) return `${names[~variable]}?`;
    const name = names[variable]!;
    const namesakes = variables.filter((each) => names[each] === name);
    return namesakes.length === 1 ? name : `${name}^${namesakes.indexOf(variable) + 1}/${namesakes.length}`;
  });
}
