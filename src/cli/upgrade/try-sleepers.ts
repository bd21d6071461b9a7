/**
 * The part of a dry run that streams the sleeping keys (*sleepers*: keyed services that are on disk and not in the
 * heap) through the new code. Each wakes, that is, is loaded and upgraded, in a turn that is undone, and only counts
 * and a few examples are kept, so any number of keys needs little memory.
 */
import type { MaceKenError } from "../../base/error.ts";
import { formatName } from "../../base/service-key.ts";
import { operation } from "../../heap/changes/keyed-changes.ts";
import type { StoredSubgraph } from "../../heap/loading/subgraph-reader.ts";
import type { ClassChange } from "../../heap/loading/outdated-objects.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { PatchDescriber } from "../../observe/state/describe-patch.ts";
import type { AppDefinition } from "../../service/app.ts";
import { countSleepers } from "../../keys/sleep/sleeper-work.ts";
import type { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import { awaitsUpgrade, isOfFrame, isShapeOfProgram, serviceTagOf } from "../../turn/sorted/code-tags.ts";
import type { Sleeper } from "../../turn/sorted/sleeper-format.ts";
import type { SleeperTrials } from "../../executor/start/sleeper-trials.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { HeldLists } from "./held-lists.ts";
import type { UpgradeTrial } from "./try-upgrade.ts";
import {
  changesByClass,
  changesByService,
  type ClassOfChanged,
  maxExamples,
  type ServiceChanges,
} from "./upgrade-changes.ts";

/** So many failing keys are named, and so many different notes of the program are kept. */
export const maxNamedFailures = 100;
const maxNotes = 20;

export interface SleepersTried {
  readonly keys: number;
  /** How many of them would be woken in the background. */
  readonly due: number;
  /** How many could not wake, and the first of these. `key` is null for a block of a file that cannot be read. */
  readonly failed: number;
  readonly failures: readonly { readonly key: string | null; readonly code: string; readonly message: string }[];
}

export type TrialProgress = (tried: number, keys: number) => void;

/** What the keys would do when they wake. */
export class SleeperFindings {
  readonly #changed = new Map<string, ServiceChanges>();
  readonly #changedObjects = new Map<string, ClassOfChanged>();
  /** By receiver. */
  readonly #messages = new Map<string, number>();
  readonly #notes = new Map<string, Note>();
  readonly #heldLists: HeldLists;
  readonly #failures: SleepersTried["failures"][number][] = [];
  #failed = 0;
  #due = 0;
  readonly #state: NodeState;
  readonly #trials: SleeperTrials;
  /**
   * The changes of classes, by era and shape number, which together identify a stored class and its fields
   * (turn/sorted/code-tags.ts). `objects` counts the objects that were seen.
   */
  readonly #classes = new Map<string, ClassChange>();
  readonly #onWoken: (sleeper: Sleeper) => void;

  /** `onWoken` is called in the turn of each key that could wake. */
  constructor(state: NodeState, app: AppDefinition, trials: SleeperTrials, onWoken: (sleeper: Sleeper) => void) {
    this.#onWoken = onWoken;
    this.#heldLists = new HeldLists(app);
    this.#state = state;
    this.#trials = trials;
    for (const { era, shape, news, isReported } of trials.plan.shapes)
      if (isReported) this.#classes.set(`${era} ${shape.number}`, { ...news, objects: 0 });
  }

  tryAll(onProgress: TrialProgress): Partial<UpgradeTrial> {
    const keys = countSleepers(this.#state);
    let tried = 0;
    for (const sleeper of this.#trials.plan.code.sleepers.all(undefined, (error) => this.#fail(null, error))) {
      this.#try(sleeper);
      tried++;
      onProgress(tried, keys);
    }
    return {
      sleeping: { keys, due: this.#due, failed: this.#failed, failures: this.#failures },
      classes: [...this.#classes.values()],
      heldLists: this.#heldLists.all,
      changed: [...this.#changed.values()],
      changedObjects: [...this.#changedObjects.values()],
      messages: Array.from(this.#messages, ([to, count]) => ({ to, count })),
      notes: [...this.#notes.values()],
      warnings: this.#trials.warnings(),
    };
  }

  #try(sleeper: Sleeper): void {
    const isDue = awaitsUpgrade(this.#state, sleeper);
    if (isDue) this.#due++;
    let changes: KeyChanges | undefined;
    const error = this.#trials.try(sleeper, {
      loaded: (subgraph) => {
        for (const object of subgraph.objects) this.#heldLists.add(object);
        const hasChangedClass = this.#countObjects(sleeper, subgraph);
        if (!isDue && !hasChangedClass) return;
        this.#trials.addEarlierFields(sleeper, subgraph);
        changes = new KeyChanges(sleeper.name, subgraph);
      },
      done: (_, outputs) => {
        if (changes !== undefined) this.#addChanges(changes.take());
        this.#addOutputs(outputs);
        this.#onWoken(sleeper);
      },
    });
    if (error !== undefined) this.#fail(formatName(sleeper.name), error);
  }

  #countObjects(sleeper: Sleeper, { shapes }: StoredSubgraph): boolean {
    if (this.#classes.size === 0) return false;
    const { era } = serviceTagOf(sleeper);
    const changes = shapes.flatMap(({ number }) => this.#classes.get(`${era} ${number}`) ?? []);
    for (const change of changes) change.objects++;
    return changes.length > 0;
  }

  #addChanges(found: ReturnType<KeyChanges["take"]>): void {
    const firstOf = <T>(known: readonly T[], more: readonly T[]): T[] => [...known, ...more].slice(0, maxExamples);
    for (const each of changesByService(found)) {
      const { values = 0, first = [] } = this.#changed.get(each.service) ?? {};
      this.#changed.set(each.service, { ...each, values: values + each.values, first: firstOf(first, each.first) });
    }
    for (const each of changesByClass(found)) {
      const { objects = 0, first = [] } = this.#changedObjects.get(each.class) ?? {};
      const sum = { ...each, objects: objects + each.objects, first: firstOf(first, each.first) };
      this.#changedObjects.set(each.class, sum);
    }
  }

  #addOutputs({ messages, notes }: TurnOutputs): void {
    for (const { node } of messages) this.#messages.set(node, (this.#messages.get(node) ?? 0) + 1);
    for (const { fields, ...note } of notes)
      if (this.#notes.size < maxNotes) this.#notes.set(note.message, fields === undefined ? note : { ...note, fields });
  }

  #fail(key: string | null, { code, message }: MaceKenError): void {
    this.#failed++;
    if (this.#failures.length < maxNamedFailures) this.#failures.push({ key, code, message });
  }
}

type Collection = Map<unknown, unknown> | Set<unknown>;

/** Describes how the objects of one key differ from how they were loaded. The objects are not used afterwards. */
class KeyChanges {
  readonly #describer = new PatchDescriber();
  readonly #entriesBefore = new Map<Collection, Map<unknown, unknown>>();

  constructor(name: string, { roots, objects, shapes }: StoredSubgraph) {
    const { paths } = this.#describer;
    paths.name(roots[0]!, name);
    paths.spread(roots[0]!);
    for (const [at, object] of objects.entries()) {
      const shape = shapes[at]!;
      if (shape.record !== undefined && (isOfFrame(shape) || !isShapeOfProgram(shape))) continue;
      this.#describer.image(object, shape, false);
      if (object instanceof Map || object instanceof Set) this.#entriesBefore.set(object, entriesOf(object));
    }
  }

  take(): { readonly changes: ReturnType<PatchDescriber["take"]>; readonly objects: PatchDescriber["changed"] } {
    for (const [collection, before] of this.#entriesBefore) this.#replayEntries(collection, before);
    const changes = this.#describer.take(() => false);
    return { changes, objects: this.#describer.changed };
  }

  /** The describer has to see each entry before it changes, so the old value is put back for a moment. */
  #replayEntries(collection: Collection, before: ReadonlyMap<unknown, unknown>): void {
    const after = entriesOf(collection);
    for (const key of new Set([...before.keys(), ...after.keys()])) {
      if (before.has(key) === after.has(key) && Object.is(before.get(key), after.get(key))) continue;
      setEntry(collection, key, before);
      this.#describer.entry(collection, after.has(key) ? operation.set : operation.delete, key);
      setEntry(collection, key, after);
    }
  }
}

function entriesOf(collection: Collection): Map<unknown, unknown> {
  const { entries } = collection instanceof Map ? Map.prototype : Set.prototype;
  return new Map(entries.call(collection));
}

/** Makes one entry of the collection as it is in `entries`. */
function setEntry(collection: Collection, key: unknown, entries: ReadonlyMap<unknown, unknown>): void {
  if (!entries.has(key)) (collection instanceof Map ? Map : Set).prototype.delete.call(collection, key);
  else if (collection instanceof Map) Map.prototype.set.call(collection, key, entries.get(key));
  else Set.prototype.add.call(collection, key);
}
