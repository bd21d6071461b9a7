/**
 * Recognises a step that has moved past an await although its text has changed too. The *actions* of both versions
 * (base/frame-class.ts) are paired greedily by their traits. A pair with one action on each side of the await has moved.
 */
import { type FlowAction, type FlowActions, isLabelTrait } from "../../base/frame-class.ts";
import { type CodeAwait, type CodePoint, type CodeVersion, haveContraryGuards, precedes } from "./code-version.ts";

/** An action, as a call sees it that waits at some await. */
export interface SidedAction extends FlowAction {
  /** Undefined if it is in another branch or in a `catch` block, or if it depends on a callee how far the call has got. */
  readonly side: "behind" | "ahead" | undefined;
  /** Undefined if it is in a caller. */
  readonly point?: CodePoint;
  readonly hasContraryGuard?: boolean;
}

/** What speaks against a place. If it `isCertain`, the call would skip or repeat a step there. */
export interface PlaceDoubt {
  readonly text: string;
  readonly isCertain: boolean;
}

type Pair = readonly [old: SidedAction, now: SidedAction];

/** The name of an effect that is not known, which matches all effects. */
export const anyEffect = "outside *";

export function actionsAround(at: CodeAwait, version: CodeVersion, { points, callers }: FlowActions): SidedAction[] {
  const sideOf = (point: CodePoint, { isLate }: FlowAction): SidedAction["side"] => {
    if (point === at) return isLate ? undefined : "behind";
    if (point.inCatch !== undefined && !at.catches.includes(point.inCatch)) return undefined;
    if (precedes(point, at)) return "behind";
    return precedes(at, point) ? "ahead" : undefined;
  };
  const own = version.points.flatMap((point) =>
    points[point.index]!.map((action) => ({
      ...action,
      point,
      side: sideOf(point, action),
      hasContraryGuard: haveContraryGuards(point, at, version),
    })),
  );
  const outer = (callers ?? []).flatMap((actions, position) =>
    actions.map((action): SidedAction => ({ ...action, side: position === 0 ? "behind" : "ahead" })),
  );
  return [...own, ...outer];
}

/** `lines`: the line of each point of the new version. Returns a certain move if there is one. */
export function findMovedAction(
  olds: readonly SidedAction[],
  news: readonly SidedAction[],
  lines: readonly number[],
): PlaceDoubt | undefined {
  const pairing = new ActionPairing(olds, news);
  // A move within the callers is found in their own frames.
  const moves = pairing.moves().filter((pair) => pair.some(({ point }) => point !== undefined));
  const certain = moves.find((pair) => pairing.isCertain(pair));
  const [, now] = certain ?? moves[0] ?? [];
  if (now === undefined) return undefined;
  const where = now.point === undefined ? "in a caller" : `in line ${lines[now.point.index]}`;
  const harm = `${certain ? "would" : "may"} ${now.side === "behind" ? "skip" : "repeat"}`;
  const text = `has changed places with ${formatAction(now)} ${where}, which the call ${harm}`;
  return { text, isCertain: certain !== undefined };
}

/** Whether a label that only the await `from` had belongs to another statement than `to` now. */
export function isAwaitedElsewhere(
  olds: readonly SidedAction[],
  news: readonly SidedAction[],
  from: CodeAwait,
  to: CodeAwait,
): boolean {
  const hasLeft = (action: SidedAction, label: string): boolean => {
    const hasLabel = (each: SidedAction): boolean => areAlike(each, action) && each.traits.includes(label);
    const [now, other] = news.filter(hasLabel);
    return olds.filter(hasLabel).length === 1 && now !== undefined && other === undefined && now.point !== to;
  };
  const awaited = olds.filter(({ point, side }) => point === from && side !== undefined);
  return awaited.some((action) => action.traits.filter(isLabelTrait).some((label) => hasLeft(action, label)));
}

function formatAction({ kind, name, of = "", via }: FlowAction): string {
  const inHelper = via === undefined ? "" : ` of \`${via}\``;
  if (kind === "write") return `the write to \`${[of.slice(1), name.slice(1)].filter(Boolean).join(".")}\`${inHelper}`;
  return `the ${isEffect(name) ? `effect "${name.replace("outside ", "")}"` : `call \`${name}\``}${inHelper}`;
}

class ActionPairing {
  readonly #all: readonly [olds: readonly SidedAction[], news: readonly SidedAction[]];
  /** The actions that the other version does not have, unchanged, on the same side. */
  readonly #olds: readonly SidedAction[];
  readonly #news: readonly SidedAction[];

  constructor(olds: readonly SidedAction[], news: readonly SidedAction[]) {
    this.#all = [olds, news];
    this.#olds = withoutEquals(olds, news);
    this.#news = withoutEquals(news, olds);
  }

  moves(): Pair[] {
    const candidates = this.#olds
      .flatMap((old) => this.#news.filter((now) => areAlike(old, now)).map((now): Pair => [old, now]))
      .filter((pair) => !isCrossing(pair) || this.#mayBeSame(pair))
      .map((pair) => ({ pair, rank: 2 * likenessOf(pair) + Number(!isCrossing(pair)) }));
    const paired = new Set<SidedAction>();
    const crossing: Pair[] = [];
    for (const { pair } of candidates.sort((a, b) => b.rank - a.rank)) {
      if (pair.some((each) => paired.has(each))) continue;
      paired.add(pair[0]).add(pair[1]);
      if (isCrossing(pair)) crossing.push(pair);
    }
    return crossing.filter((pair) => !this.#isEditInPlace(pair, crossing));
  }

  isCertain(pair: Pair): boolean {
    if (pair.some(({ kind, hasContraryGuard }) => kind === "doubtful" || hasContraryGuard)) return false;
    return likenessOf(pair) > 0 || pair.some(({ traits }) => traits.length === 0) || this.#isUnique(pair);
  }

  /** Whether each version has just one such action, or just one with the given trait. */
  #isUnique(pair: Pair, trait?: string): boolean {
    const hasTrait = ({ traits }: SidedAction): boolean => trait === undefined || traits.includes(trait);
    return pair.every((action, version) =>
      this.#all[version]!.every((each) => each === action || !areAlike(each, action) || !hasTrait(each)),
    );
  }

  /** False if one step seems to have been removed and another added, such as a mail "welcome" and a mail "survey". */
  #mayBeSame(pair: Pair): boolean {
    const [old, now] = pair;
    const shared = sharedLabelsOf(pair);
    const haveOtherLabels = pair.every(({ traits }) => traits.filter(isLabelTrait).length > shared.length);
    const isHelperReplaced = pair.every(
      ({ via, side }, version) =>
        via !== undefined && !this.#all[1 - version]!.some((each) => each.via === via && each.side === side),
    );
    if (isHelperReplaced && old.via !== now.via) {
      // Different helpers often share some bookkeeping, so their effects and messages decide.
      const startsWork = ({ point }: SidedAction, version: number): boolean =>
        this.#all[version]!.some((each) => each.point === point && each.kind === "work");
      return !haveOtherLabels && (old.kind === "work" || !pair.every(startsWork));
    }
    if (!haveOtherLabels || shared.some((label) => this.#isUnique(pair, label))) return true;
    return old.kind === "work" && old.via === now.via && this.#isUnique(pair);
  }

  /** If both sides still have such an action, they may just have other arguments. A label or an exchange refutes that. */
  #isEditInPlace(pair: Pair, crossing: readonly Pair[]): boolean {
    const [old, now] = pair;
    const beside = (action: SidedAction, others: readonly SidedAction[]): SidedAction[] =>
      others.filter((each) => each.side === action.side && areAlike(each, action));
    const isBest = (moved: Pair, measure: (each: Pair) => number): boolean =>
      beside(moved[0], this.#news).every((each) => measure([moved[0], each]) < measure(moved));
    if (beside(old, this.#news).length === 0 || beside(now, this.#olds).length === 0) return false;
    if (isBest(pair, (each) => sharedLabelsOf(each).length)) return false;
    const opposite = crossing.filter(([other]) => other.side === now.side && areAlike(other, old));
    return !(isBest(pair, likenessOf) && opposite.some((each) => isBest(each, likenessOf)));
  }
}

/** The difference of two multisets, without the actions that have no side. */
function withoutEquals(actions: readonly SidedAction[], others: readonly SidedAction[]): SidedAction[] {
  const keyOf = ({ side, name, of, traits }: SidedAction): string => [side, name, of, ...traits.toSorted()].join();
  const counts = new Map<string, number>();
  for (const key of others.map(keyOf)) counts.set(key, (counts.get(key) ?? 0) + 1);
  return actions.filter((action) => {
    const count = counts.get(keyOf(action)) ?? 0;
    counts.set(keyOf(action), count - 1);
    return count <= 0 && action.side !== undefined;
  });
}

const isEffect = (name: string): boolean => name.startsWith("outside ");
const isCrossing = ([old, now]: Pair): boolean => old.side !== now.side;

/** Whether they differ only in their arguments. Two receivers may be the same unless both are fields, or both addresses. */
function areAlike(a: FlowAction, b: FlowAction): boolean {
  if (a.name === anyEffect || b.name === anyEffect) return isEffect(a.name) && isEffect(b.name);
  return a.name === b.name && (a.of === b.of || a.of?.[0] !== b.of?.[0]);
}

function sharedLabelsOf([old, now]: Pair): string[] {
  return old.traits.filter((trait) => isLabelTrait(trait) && now.traits.includes(trait));
}

/** One common label outweighs all other traits. */
function likenessOf(pair: Pair): number {
  const [old, now] = pair;
  if (old.name === anyEffect) return -1;
  return 100 * sharedLabelsOf(pair).length + old.traits.filter((trait) => now.traits.includes(trait)).length;
}
