/**
 * Pairs the awaits of two versions of a function, where it is certain which is which. Awaits with the same expression
 * are paired first, and then those that make the same call with other arguments. Equal awaits are distinguished by the
 * statements around them, by the conditions that lead to them, or by their order if they run one after the other.
 */
import {
  type AwaitPairs,
  areSequential,
  type CodeAwait,
  type CodePoint,
  type CodeVersion,
  commonCode,
  fixedBlocksOf,
  haveOppositeConditions,
  precedes,
} from "./code-version.ts";
import { isInOtherBranch } from "./moved-steps.ts";

/** Awaits of the old and of the new version that have something in common. */
type Group = readonly [olds: readonly CodeAwait[], news: readonly CodeAwait[]];
type Feature = (each: CodeAwait, version: CodeVersion) => unknown;

export function pairAwaits(old: CodeVersion, current: CodeVersion): AwaitPairs {
  return new Pairing(old, current).run();
}

class Pairing {
  readonly #old: CodeVersion;
  readonly #current: CodeVersion;
  readonly #common: ReadonlySet<string>;
  readonly #pairs = new Map<CodeAwait, CodeAwait>();
  readonly #paired = new Set<CodeAwait>();

  constructor(old: CodeVersion, current: CodeVersion) {
    this.#old = old;
    this.#current = current;
    this.#common = commonCode(old, current);
  }

  run(): AwaitPairs {
    const all: Group = [this.#old.awaits, this.#current.awaits];
    const equal = this.#split(all, (each) => [each.code, fixedBlocksOf(each)]);
    const similar = this.#split(all, (each) => [each.call, fixedBlocksOf(each)]).filter(isBalanced);
    for (const group of [...equal, ...similar]) {
      if (this.#old.hasFlow) this.#pairByFeatures(group);
      else if (isBalanced(group) && (areSequential(group[1]) || this.#hasSameOrder())) this.#pairInOrder(group, group);
    }
    return this.#pairs;
  }

  #split([olds, news]: Group, feature: Feature): Group[] {
    const groups = new Map<string, [CodeAwait[], CodeAwait[]]>();
    for (const each of olds) groups.getOrInsert(JSON.stringify(feature(each, this.#old)), [[], []])[0].push(each);
    for (const each of news) groups.get(JSON.stringify(feature(each, this.#current)))?.[1].push(each);
    return [...groups.values()];
  }

  #pairByFeatures(group: Group): void {
    const own = new Set(group.flat().map(({ code }) => code));
    const landmarks = (points: readonly CodePoint[]): string[] => {
      const codes = points.flatMap(({ kind, code }) => (kind === "test" || kind === "given" ? [] : [code]));
      return [...new Set(codes)].filter((code) => this.#common.has(code) && !own.has(code)).sort();
    };
    const surroundings: Feature = (each, { points }) => [
      landmarks(points.filter((point) => precedes(point, each))),
      landmarks(points.filter((point) => precedes(each, point))),
    ];
    const following: Feature = (each, { points }) =>
      points.find((point) => precedes(each, point) && (point.inCatch ?? -1) <= (each.inCatch ?? -1))?.code ?? "";
    const conditions: Feature = (each) => [...each.conditions].filter(([test]) => this.#common.has(test)).sort();
    const pairBy = (feature: Feature, isCertain: (found: Group) => boolean): void => {
      const free = (awaits: readonly CodeAwait[]): CodeAwait[] => awaits.filter((each) => !this.#paired.has(each));
      for (const found of this.#split([free(group[0]), free(group[1])], feature))
        if (isBalanced(found) && isCertain(found)) this.#pairInOrder(found, group);
    };
    const isSingle = ([olds]: Group): boolean => olds.length === 1;
    const isChain = (found: Group): boolean => found.every(areSequential);
    if (!isBalanced(group)) {
      const isFollowedAlike = ([[old], [now]]: Group): boolean =>
        following(old!, this.#old) === following(now!, this.#current);
      pairBy(surroundings, (found) => isSingle(found) && isFollowedAlike(found));
      return;
    }
    pairBy(surroundings, isChain);
    pairBy(conditions, isChain);
    pairBy(following, (found) => isSingle(found) && following(found[0][0]!, this.#old) !== "");
    pairBy(() => "", isChain);
    // Awaits that nothing tells apart, such as those of two equal inner functions, are interchangeable.
    const everything: Feature = (each, { points }) => [
      [...each.conditions],
      points.filter((point) => precedes(each, point)).map(({ code }) => code),
    ];
    pairBy(everything, () => true);
  }

  /** `whole`: the group from which these awaits were chosen. */
  #pairInOrder([olds, news]: Group, whole: Group): void {
    for (const [index, old] of olds.entries()) {
      const now = news[index]!;
      if (this.#paired.has(old) || this.#paired.has(now)) continue;
      if (isInOtherBranch(this.#old, old, this.#current, now)) continue;
      if (old.code !== now.code && this.#old.hasFlow) {
        const rank = (each: CodeAwait, all: readonly CodeAwait[]): number =>
          all.filter((other) => precedes(other, each)).length;
        if (rank(old, whole[0]) !== rank(now, whole[1]) || haveOppositeConditions(old, now)) continue;
      }
      this.#pairs.set(old, now);
      this.#paired.add(old).add(now);
    }
  }

  /** Whether the awaits that both versions have are written in the same order. */
  #hasSameOrder(): boolean {
    const orderOf = ({ awaits }: CodeVersion): string =>
      awaits.flatMap(({ code }) => (this.#common.has(code) ? [code] : [])).join();
    return orderOf(this.#old) === orderOf(this.#current);
  }
}

function isBalanced([olds, news]: Group): boolean {
  return olds.length === news.length;
}
