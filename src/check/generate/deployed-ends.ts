/**
 * Compares the ends of runs with a deployment in what both releases have: answers, the arguments of effects, and fields,
 * which may be renamed. Two ends count as equal if they have the same facts (facts.ts). So the facts leave out what may
 * differ without harm: the order of lists, the digits of IDs, times, statistics and caches.
 */
import { isDeepStrictEqual } from "node:util";
import { formatName } from "../../base/service-key.ts";
import { shortName } from "../../heap/classes/class-record.ts";
import { allClasses, classOfInstance } from "../../heap/classes/class-registry.ts";
import { constructedBy } from "../../heap/classes/constructed-fields.ts";
import { type EarlierCode, useRelease } from "../../heap/classes/module-instances.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import { allServices } from "../../turn/state/service-table.ts";
import { waitingCalls } from "../../turn/state/waiting-calls.ts";
import type { Deployment } from "../deploy/deployment.ts";
import { asIfDeployedAtRest } from "../verdict/deployment-plan.ts";
import { differingColumns, type Facts, factsOf, formatFact, withoutNumbers } from "./facts.ts";
import type { Reached } from "./runs.ts";
import { cacheColumn, formatClientCall, idColumn, statisticColumn } from "./serializability.ts";
import { clientNames, setupClient, type StartedEffect, type Workbench } from "./workbench.ts";

/** A time near that of the model's clock, in seconds, in milliseconds or as a date. */
const time = /\b1[7-9]\d{8}(?:\d{3})?\b|\b20\d\d-\d\d-\d\d(?:T[\d:.]+Z)?/g;

const maxShownColumns = 6;

export interface BrokenRun extends Reached {
  readonly property: string;
  readonly what: string;
}

export class EndComparison {
  readonly #bench: Workbench;
  /** Whether both releases have a field, by names such as `Order.status`. */
  readonly #fields = new Map<string, boolean>();
  /** The words in the source of the old release, and those in the new one. */
  readonly #words: readonly ReadonlySet<string>[];
  readonly #effects: ReadonlySet<string>;

  constructor(bench: Workbench, { earlierApps, changed }: Deployment) {
    this.#bench = bench;
    const [old, present] = [declaredFields(earlierApps[0]!.app.madeAt.release), declaredFields(undefined)];
    for (const name of [...old.fields, ...present.fields])
      this.#fields.set(name, old.fields.has(name) && present.fields.has(name));
    for (const [from, to] of present.renames)
      if (old.fields.has(from)) for (const name of [from, to]) this.#fields.set(name, true);
    this.#words = [0, 1].map(
      (side) => new Set([...changed.values()].flatMap((sources) => sources[side]!.text.match(/[\w$]+/g) ?? [])),
    );
    this.#effects = new Set(
      bench.model.nodes.flatMap(({ states, presentApp }) =>
        Object.keys(presentApp.effects).filter((name) => name in states.ports.app.effects),
      ),
    );
  }

  /** Finds a disturbed end that equals no undisturbed one, and describes how it differs from the closest ones. */
  unexplained(
    disturbed: readonly Reached[],
    undisturbed: readonly Reached[],
    calls: readonly ClientCall[],
  ): BrokenRun | undefined {
    if (disturbed.length === 0) return undefined;
    const stageOf = ({ state }: Reached): string => this.#bench.model.deployments!.stage(state);
    const longer = this.#longerRuns(undisturbed);
    const allowed = undisturbed.map((end) => ({ end, facts: this.#factsAt(end, longer), moment: formatMoment(end) }));
    for (const end of disturbed) {
      const facts = this.#factsAt(end, longer);
      const others = allowed
        .filter((other) => stageOf(other.end) === stageOf(end))
        .map((other) => ({ ...other, columns: differingColumns(facts, other.facts) }));
      if (others.length === 0 || others.some(({ columns }) => columns.length === 0)) continue;
      // The closest ends are those in which as many effects have failed, and of these, those with the fewest differences.
      const differsInLuck = (other: Reached): number => Number(failuresIn(other) !== failuresIn(end));
      others.sort((a, b) => differsInLuck(a.end) - differsInLuck(b.end) || a.columns.length - b.columns.length);
      const closest = new Map(others.toReversed().map((other) => [other.moment, other]));
      const columns = [...new Set([...closest.values()].flatMap((other) => other.columns))];
      const section = (title: string, values: Facts): string[] => [
        `${title}:`,
        ...columns
          .slice(0, maxShownColumns)
          .map((column) => `  ${column}: ${values.get(column)?.join(", ") ?? "none"}`),
      ];
      const made = calls.map((call, client) => `${clientNames[client]} calls ${formatClientCall(call)}`);
      const lines = [...closest].sort().flatMap(([moment, other]) => section(moment, other.facts));
      const what = [made.join(" while ") || "nobody calls", ...section("deployed meanwhile", facts), ...lines].join(
        "\n",
      );
      return { ...end, property: asIfDeployedAtRest, what };
    }
    return undefined;
  }

  /**
   * An argument that only the new code passes is nothing that both releases have. So a run of an effect that only the old code
   * starts stands for the new code's run with further arguments. That does not hold if several effects get further arguments,
   * because one may then refer to what another has left out, as in `reserve(item, key)` and `release(item, key)`.
   */
  #longerRuns(ends: readonly Reached[]): ReadonlyMap<string, StartedEffect> {
    const [old, present] = [new Map<string, StartedEffect>(), new Map<string, StartedEffect>()];
    for (const { path } of ends.filter(({ path }) => !path.some(({ isRollback }) => isRollback))) {
      const kinds = path.map(({ kind }) => kind);
      for (const run of path.slice(0, kinds.indexOf("start")).flatMap(({ effects }) => effects)) old.set(run.key, run);
      for (const run of path.slice(kinds.lastIndexOf("start")).flatMap(({ effects }) => effects))
        present.set(run.key, run);
    }
    const longer = new Map<string, StartedEffect>();
    for (const { key, name, args } of old.values())
      for (const run of present.has(key) ? [] : present.values())
        if (run.name === name && isDeepStrictEqual(run.args.slice(0, args.length), args)) longer.set(key, run);
    return new Set(Array.from(longer.values(), ({ name }) => name)).size === 1 ? longer : new Map();
  }

  #factsAt({ state, effects }: Reached, longer: ReadonlyMap<string, StartedEffect>): Facts {
    const bench = this.#bench;
    const roots: [string, unknown][] = [];
    for (const { name: node, state: stored } of bench.nodeStates(state)) {
      for (const [name, service] of allServices(stored))
        roots.push([`${node}/${withoutNumbers(formatName(name))}`, service]);
      roots.push(
        [`calls that still wait in ${node}`, [...waitingCalls(stored)].length],
        [`dead letters of ${node}`, stored.dead.size],
      );
    }
    for (const [client, name] of clientNames.slice(0, setupClient).entries()) {
      const answer = bench.answer(state, client);
      if (answer !== undefined)
        roots.push([`the answer to ${name}`, answer.ok ? answer.value : `the error ${answer.error.message}`]);
    }
    for (const { name, args, key } of effects.filter((effect) => this.#effects.has(effect.name))) {
      const texts = (longer.get(key)?.args ?? args).map((value) =>
        Array.from(this.#factsOf([["", value]]), ([column, values]) => `${column} ${values.join(" ")}`.trim()),
      );
      roots.push([`runs of the effect ${name}`, Symbol(`(${texts.map((each) => each.sort().join(" ")).join(", ")})`)]);
    }
    return this.#factsOf(roots);
  }

  /** The values are texts. */
  #factsOf(roots: readonly (readonly [string, unknown])[]): Facts {
    const facts = factsOf(roots, (parent, label) => this.#isCommon(parent, label));
    for (const [column, values] of facts) {
      const texts = values.map((value) => formatFact(value).replaceAll(time, "a time"));
      facts.set(column, (idColumn.test(column) ? texts.map(withoutNumbers) : texts).sort());
    }
    return facts;
  }

  #isCommon(parent: object, label: string): boolean {
    const name = /^\.(#?[\w$]+)$/.exec(label)?.[1];
    if (name === undefined) return true;
    const record = classOfInstance(parent);
    if (statisticColumn.test(label) || cacheColumn.test(label) || record?.volatiles.has(name) === true) return false;
    // Nothing declares the properties of a plain object. One that only one source names is taken for that release's.
    return (
      this.#fields.get(`${shortName(record?.name ?? "")}.${name}`) ??
      this.#words[0]!.has(name) === this.#words[1]!.has(name)
    );
  }
}

function failuresIn({ path }: Reached): number {
  return path.filter(({ hasFailed }) => hasFailed).length;
}

function formatMoment({ path }: Reached): string {
  const lastDeployment = path.findLastIndex(({ kind, isRollback }) => kind === "start" && !isRollback);
  return lastDeployment < path.findIndex(({ kind }) => kind === "call") ? "deployed earlier" : "deployed later";
}

function declaredFields(release: EarlierCode | undefined): {
  fields: Set<string>;
  renames: [from: string, to: string][];
} {
  useRelease(release);
  const found: ReturnType<typeof declaredFields> = { fields: new Set(), renames: [] };
  for (const record of allClasses()) {
    const nameOf = (field: string): string => `${shortName(record.name)}.${field}`;
    const fields = [...record.chain.flatMap(({ info }) => info?.fields ?? []), ...constructedBy(record).keys()];
    for (const field of fields) found.fields.add(nameOf(field));
    for (const { from, to } of record.renamedFields) if (to !== null) found.renames.push([nameOf(from), nameOf(to)]);
  }
  return found;
}
