/**
 * Tries the upgrade of single sleeping keys: wakes each in a turn that is undone. A dry run does that for all keys. A start does it for a
 * few examples, and only where its warnings depend on values: `upgraded` may repair a field, or cancel a timer.
 *
 * A *tag* names a shape (a class with its property names), a timer or a callback that a sleeping key has
 * (turn/sorted/code-tags.ts). An *era* is the period between two upgrades in which a key fell asleep (sleeper-plan.ts).
 */
import type { MaceKenError } from "../../base/error.ts";
import { moveFields, movesOf } from "../../heap/loading/field-moves.ts";
import { type FieldRisk, FieldRisks, type LastCode } from "../../heap/loading/field-risks.ts";
import type { StoredSubgraph } from "../../heap/loading/subgraph-reader.ts";
import { copyOfUniform } from "../../heap/loading/uniform-fields.ts";
import { setOwn } from "../../heap/objects/own-properties.ts";
import type { ArgumentProblem } from "../../turn/work/outdated-arguments.ts";
import type { TurnClock } from "../../turn/contract/turn-ports.ts";
import { awaitsUpgrade, methodTagOf, serviceTagOf } from "../../turn/sorted/code-tags.ts";
import type { Sleeper } from "../../turn/sorted/sleeper-format.ts";
import { EffectState, type NodeState, ReplyState, TimerState } from "../../turn/state/node-state.ts";
import type { PlannedShape, SleeperPlan } from "./sleeper-plan.ts";
import { specimenOf } from "./sleeping-code.ts";
import { reachableFrom } from "../../turn/work/key-of-work.ts";
import type { UpgradeWarning } from "./upgrade-facts.ts";
import { fieldWarning, requireNoCertainHarm, workWarning } from "./upgrade-harm.ts";
import { effectTagOf } from "../../turn/sorted/effect-entries.ts";
import type { WakingTrial } from "./waking-trial.ts";

/** A start tries this many keys for each shape, timer or callback that it may have to warn of. */
const maxExamples = 20;

export interface TrialPorts {
  readonly executor: {
    readonly state: NodeState;
    tryWaking(name: string, clock: TurnClock, trial: WakingTrial): MaceKenError | undefined;
  };
  readonly last: LastCode;
  /** The problems with the arguments of timers, callbacks and effects, by their tags. */
  readonly problems: ReadonlyMap<string, ArgumentProblem>;
  /** The new fields that the first turn has set in keys that are awake. */
  readonly setFields: ReadonlySet<string>;
  clock(): TurnClock;
}

export class SleeperTrials {
  readonly plan: SleeperPlan;
  readonly #ports: TrialPorts;
  /** The shapes whose fields the new code may misread, by their tags. */
  readonly #risky = new Map<string, PlannedShape>();
  /** How many keys with each tag of `#risky` or `problems` have woken in a trial. */
  readonly #tried = new Map<string, number>();
  /** The tags of the keys in which a field still hid a member after their upgrade. */
  readonly #hidingTags = new Set<string>();
  /** The tags of the timers and callbacks that a key still had after its upgrade. */
  readonly #keptTags = new Set<string>();
  readonly #risks = new Map<string, FieldRisk>();
  readonly #setFields: Set<string>;

  constructor(plan: SleeperPlan, ports: TrialPorts) {
    this.plan = plan;
    this.#ports = ports;
    this.#setFields = new Set(ports.setFields);
    for (const entry of plan.shapes)
      if (this.#checksOf([entry]).hasChecks) for (const tag of entry.tags) this.#risky.set(tag, entry);
  }

  /** `entries` are of one era. */
  #checksOf(entries: readonly PlannedShape[]): FieldRisks {
    const news = new Map(entries.map((entry) => [entry.grownShape, entry.news]));
    return new FieldRisks([...news.keys()], this.#ports.last, (shape) => news.get(shape)!, this.#setFields);
  }

  /** Returns why the key could not wake; undefined if it can. */
  try(sleeper: Sleeper, trial?: WakingTrial): MaceKenError | undefined {
    const { executor, problems } = this.#ports;
    const tags = [...new Set(sleeper.tags)].filter((tag) => this.#risky.has(tag) || problems.has(tag));
    const entries = tags.flatMap((tag) => this.#risky.get(tag) ?? []);
    const checks = entries.length === 0 ? undefined : this.#checksOf(entries);
    let work: readonly [tag: string | undefined, work: object][] = [];
    const error = executor.tryWaking(sleeper.name, this.#ports.clock(), {
      loaded: (subgraph) => {
        trial?.loaded(subgraph);
        for (const entry of entries) seeObjects(checks!, entry, subgraph);
        if (problems.size > 0) work = subgraph.roots.map((root) => [workTagOf(root, subgraph), root]);
      },
      initialised: () => checks?.watch(),
      done: (subgraph, outputs) => {
        if (checks !== undefined) this.#noteRisks(checks, entries, subgraph);
        for (const [tag, each] of work) if (tag !== undefined && this.#isPending(each)) this.#keptTags.add(tag);
        trial?.done(subgraph, outputs);
      },
    });
    if (error === undefined) for (const tag of tags) this.#tried.set(tag, (this.#tried.get(tag) ?? 0) + 1);
    else if (error.code === "MK_FIELD_HIDES_MEMBER") for (const tag of tags) this.#hidingTags.add(tag);
    return error;
  }

  /** Gives a loaded key the fields that earlier starts have added while it slept, so that they do not count as changes of this start. */
  addEarlierFields(sleeper: Sleeper, { objects, shapes }: StoredSubgraph): void {
    const { era } = serviceTagOf(sleeper);
    for (const entry of this.plan.shapes) {
      if (entry.era !== era || entry.carried.size === 0) continue;
      for (const [at, object] of objects.entries()) if (shapes[at] === entry.shape) addCarried(object, entry);
    }
  }

  #isPending(work: object): boolean {
    const { timers, calls, effects } = this.#ports.executor.state;
    if (work instanceof EffectState) return effects.has(work.key);
    return work instanceof TimerState ? timers.has(work.id) : work instanceof ReplyState && calls.has(work.call);
  }

  #noteRisks(checks: FieldRisks, entries: readonly PlannedShape[], { roots }: StoredSubgraph): void {
    const found = checks.find();
    const reached = found.length === 0 ? undefined : reachableFrom(this.#ports.executor.state, roots, roots[0]);
    for (const { risk, objects } of found)
      if (objects.some((object) => reached!.has(object)))
        for (const each of unreportedPartOf(risk, entries)) this.#risks.set(JSON.stringify(each), each);
  }

  /** Tries the examples that the warnings of the start need. */
  tryExamples(): void {
    const tries = new Map([...this.#risky.keys(), ...this.#ports.problems.keys()].map((tag) => [tag, 0]));
    if (tries.size === 0) return;
    for (const sleeper of this.plan.code.sample()) {
      const wanted = sleeper.tags.filter((tag) => tries.has(tag));
      if (wanted.length > 0) this.try(sleeper);
      for (const tag of wanted) {
        const count = (tries.get(tag) ?? maxExamples) + 1;
        if (count < maxExamples) tries.set(tag, count);
        else tries.delete(tag);
      }
      if (tries.size === 0) return;
    }
  }

  /** For the trial before a deployment, which must be quick. Throws the error of the first key in a sample that could not wake. */
  requireSampleWakes(): void {
    if (!this.plan.isNew) return;
    const { state } = this.#ports.executor;
    const others = new Map<number, number>();
    for (const sleeper of this.plan.code.sample()) {
      if (!awaitsUpgrade(state, sleeper)) {
        const { shape } = serviceTagOf(sleeper);
        others.set(shape, (others.get(shape) ?? 0) + 1);
        if (others.get(shape)! > maxExamples) continue;
      }
      const error = this.try(sleeper);
      if (error !== undefined && !error.code.startsWith("MK_LOG_")) throw error;
    }
  }

  /** Errors: MK_FIELD_HIDES_MEMBER if the trials so far, or the shapes alone, show that harm is certain. */
  requireNoHarm(): void {
    requireNoCertainHarm(this.#currentRisks());
  }

  /** The warnings after the trials so far. */
  warnings(): UpgradeWarning[] {
    const likely = this.#currentRisks().filter((risk) => risk.kind !== "hiding" || !risk.isNew);
    const problems = [...this.#ports.problems].filter(([tag]) => this.#keptTags.has(tag) || !this.#tried.has(tag));
    return [...likely.map(fieldWarning), ...problems.map(([, problem]) => workWarning(problem))];
  }

  /** Where no key was tried, the shape alone decides. */
  #currentRisks(): FieldRisk[] {
    const risks = [...this.#risks.values()];
    for (const entry of new Set(this.#risky.values())) {
      const doesHide = entry.tags.some((tag) => this.#hidingTags.has(tag));
      if (!doesHide && entry.tags.some((tag) => this.#tried.has(tag))) continue;
      const mayBeRepaired = !doesHide && this.plan.owesUpgraded(entry.era);
      for (const risk of this.#risksOfShape(entry))
        if (risk.kind !== "hiding" || !risk.isNew || !mayBeRepaired) risks.push(...unreportedPartOf(risk, [entry]));
    }
    return risks.flatMap((risk) => this.#unlessSet(risk));
  }

  #risksOfShape(entry: PlannedShape): FieldRisk[] {
    const { grownShape: shape } = entry;
    const checks = this.#checksOf([entry]);
    const specimen = specimenOf(shape);
    checks.see(specimen, shape);
    moveFields(specimen, shape);
    for (const name of movesOf(shape).deleted) Reflect.deleteProperty(specimen, name);
    checks.watch();
    return checks.find().map(({ risk }) => risk);
  }

  /** A new field is no sign of a rename if the upgrade has set it in any key. */
  #unlessSet(risk: FieldRisk): FieldRisk[] {
    if (risk.kind !== "replaced" && risk.kind !== "unset") return [risk];
    const added = risk.added.filter((field) => !this.#setFields.has(`${risk.className} ${field}`));
    return added.length === 0 ? [] : [{ ...risk, added }];
  }
}

/**
 * Returns the part of the risk that no earlier start has reported. The stored objects still show old risks, because
 * those starts could not change them.
 */
function unreportedPartOf(risk: FieldRisk, entries: readonly PlannedShape[]): FieldRisk[] {
  const before = entries.flatMap((entry) => (entry.news.name === risk.className ? (entry.before ?? []) : []));
  if (risk.kind === "hiding")
    return risk.isNew && before.some(({ hiding }) => hiding.includes(risk.field)) ? [] : [risk];
  if (risk.kind !== "replaced") return [risk];
  const wasGone = (field: string): boolean =>
    before.some(
      ({ change, given }) => change.left.includes(field) || (given.has(field) && !change.added.includes(field)),
    );
  const gone = risk.gone.filter((field) => !wasGone(field));
  return gone.length === 0 ? [] : [{ ...risk, gone }];
}

/** The checks read the fields that earlier starts would have added, so the objects get them at once. */
function seeObjects(checks: FieldRisks, entry: PlannedShape, { objects, shapes }: StoredSubgraph): void {
  for (const [at, object] of objects.entries()) {
    if (shapes[at] !== entry.shape) continue;
    addCarried(object, entry);
    checks.see(object, entry.grownShape);
  }
}

function addCarried(object: object, entry: PlannedShape): void {
  for (const [name, value] of entry.carried) setOwn(object, name, copyOfUniform(value));
}

function workTagOf(work: object, subgraph: StoredSubgraph): string | undefined {
  const shapeNumberOf = (object: object): number => subgraph.shapes[subgraph.objects.indexOf(object)]!.number;
  return work instanceof EffectState ? effectTagOf(work) : methodTagOf(work, shapeNumberOf);
}
