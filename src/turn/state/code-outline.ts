/**
 * What the state keeps of the code that ran last, so that a start can tell what a deployment has changed: the parameters
 * of effects and of the methods of services, the kinds of collections in fields, the awaits and the schedules. Releases before 0.4.0
 * leave it as it is, and later ones remove the entries that they do not know.
 */
import type { CallFrame } from "../../async/call-frame.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { makeBare } from "../../heap/classes/bare-instances.ts";
import { type ClassRecord, isOfLibrary } from "../../heap/classes/class-record.ts";
import { allClasses, classCount, classOf, classOfInstance } from "../../heap/classes/class-registry.ts";
import { isOfRetiredModule } from "../../heap/loading/retired-classes.ts";
import type { AppDefinition } from "../../service/app.ts";
import { isYielding } from "../../service/effect.ts";
import type { KindDefinition } from "../../service/kinds.ts";
import {
  type ParameterList,
  parameterNames,
  parameterNamesOfEffect,
  parametersOf,
  parametersOfEffect,
  schedulesIn,
} from "../../service/parameters.ts";
import { Service } from "../../service/service.ts";
import type { NodeState } from "./node-state.ts";
import type { ValueKind } from "../../base/compiler-contract.ts";

type Table<T> = Readonly<Record<string, T>>;

/**
 * An outline has JSON under "methods CLASS", without the methods that have no parameters, under "effect NAME", under
 * "kinds CLASS", under "awaits FRAME-CLASS", under "schedules CLASS", under "defaults", and under "histories" if the app has
 * these. So a start writes only the entries that have changed.
 */
type Outline = ReadonlyMap<string, string>;

/** The stored mark of a run that tracks the open calls of peers. In 0.9.0, only an app with this value of `defaults` did. */
const trackingMark = '"0.9"';

/** What decides which values a history hides (turn/history/history-rules.ts). The lists have the names of parameters. */
export interface HistoryOutline {
  /** The kinds and the named services, by `ownerInOutline`. */
  readonly owners: Table<OwnerOutline>;
  readonly effects: Table<readonly string[]>;
}

export interface OwnerOutline {
  readonly hide?: readonly string[] | undefined;
  readonly show?: readonly string[] | undefined;
  /** All messages of the login's classes carry credentials. */
  readonly isLogin?: boolean;
  readonly methods: Table<readonly string[]>;
}

/** A cache, because simulations start the same app many times. */
const knownOutlines = new WeakMap<AppDefinition, { readonly key: string; readonly outline: Outline }>();

/** Whether the running code has the outline that the state has, apart from the entries that only a dry run reads. */
export function hasSameOutline(state: NodeState, app: AppDefinition): boolean {
  const now = outlineOf(state, app);
  const { outline } = state;
  const isSame = (key: string): boolean => /^(?:awaits|schedules) /.test(key) || outline!.get(key) === now.get(key);
  return outline !== undefined && [...now.keys(), ...outline.keys()].every(isSame);
}

/** In a turn: stores the outline of the running code. */
export function noteOutline(state: NodeState, app: AppDefinition): void {
  const now = outlineOf(state, app);
  const { outline } = state;
  if (outline === undefined) {
    touch(state).outline = new Map(now);
    return;
  }
  for (const key of [...outline.keys()]) if (!now.has(key)) outline.delete(key);
  for (const [key, text] of now) if (outline.get(key) !== text) outline.set(key, text);
}

function outlineOf({ services }: NodeState, app: AppDefinition): Outline {
  const named = [...services.values()].flatMap((service) => classOfInstance(service) ?? []);
  const key = `${classCount()} ${named.map(({ number }) => number).join()}`;
  const known = knownOutlines.get(app);
  if (known?.key === key) return known.outline;
  const classes = allClasses();
  // Only its factory knows the class of a keyed service.
  const keyed = !app.hasKeys ? [] : classes.filter(({ type }) => type.prototype instanceof Service);
  const outline = new Map<string, string>();
  for (const record of [...named, ...keyed]) outline.set(`methods ${record.name}`, JSON.stringify(methodsOf(record)));
  for (const [name, run] of Object.entries(app.effects))
    if (typeof run === "function") outline.set(`effect ${name}`, JSON.stringify(parametersOfEffect(run)));
  for (const [name, run] of Object.entries(app.effects)) if (isYielding(run)) outline.set(`yields ${name}`, "true");
  for (const { name, info } of classes)
    if (info?.kinds !== undefined) outline.set(`kinds ${name}`, JSON.stringify(info.kinds));
  for (const record of classes.filter(maySuspend))
    outline.set(`awaits ${record.name}`, JSON.stringify(record.info!.notes!()));
  for (const { name, type } of new Set([...named, ...keyed].flatMap(({ chain }) => chain))) {
    const schedules = isOfLibrary(name) ? [] : schedulesIn(type);
    if (schedules.length > 0) outline.set(`schedules ${name}`, JSON.stringify(schedules));
  }
  outline.set("defaults", trackingMark);
  if (app.kinds.hasHistories) outline.set("histories", JSON.stringify(describeHistories(services, app)));
  knownOutlines.set(app, { key, outline });
  return outline;
}

/** Whether the class is that of the frames of a `durable` function, or of a method of a service or a stored object. */
function maySuspend(record: ClassRecord): boolean {
  if (record.info?.notes === undefined || isOfLibrary(record.compiledName) || isOfRetiredModule(record)) return false;
  const { methods } = (record.type.prototype as CallFrame).$facts;
  return methods === undefined || methods instanceof Service || classOf({ prototype: methods })?.isStored === true;
}

export function ownerInOutline(owner: KindDefinition | string): string {
  return typeof owner === "string" ? owner : `${owner.storedAs}/`;
}

/** That of the running code, or else the stored one. */
export function historyOutlineOf(state: NodeState, app: AppDefinition): HistoryOutline | undefined {
  const text = (app.kinds.hasHistories ? outlineOf(state, app) : state.outline)?.get("histories");
  return text === undefined ? undefined : (JSON.parse(text) as HistoryOutline);
}

function describeHistories(services: NodeState["services"], { kinds, effects }: AppDefinition): HistoryOutline {
  const describe = (record: ClassRecord | undefined, history?: KindDefinition["history"]): OwnerOutline => ({
    hide: history?.hide,
    show: history?.show,
    isLogin: record?.chain.some(({ compiledName }) => compiledName.startsWith("maceken/better-auth/")) === true,
    methods: tableOf(record === undefined ? [] : methodsIn(record), parameterNames),
  });
  const ofKinds = [...kinds.all.values()].map((kind) => [
    ownerInOutline(kind),
    describe(classOf(kind.type), kind.history),
  ]);
  const ofNamed = [...services].map(([name, service]) => [name, describe(classOfInstance(service))]);
  return {
    owners: Object.fromEntries([...ofKinds, ...ofNamed]),
    effects: tableOf(Object.entries(effects), parameterNamesOfEffect),
  };
}

function tableOf<T>(members: Iterable<[string, unknown]>, describe: (callable: object) => T): Table<T> {
  return Object.fromEntries(
    [...members].flatMap(([name, member]) => (typeof member === "function" ? [[name, describe(member)]] : [])),
  );
}

function methodsOf(record: ClassRecord): Table<ParameterList> {
  const all = Object.entries(tableOf(methodsIn(record), parametersOf));
  return Object.fromEntries(all.filter(([, parameters]) => parameters.length > 0));
}

function methodsIn(record: ClassRecord): Map<string, unknown> {
  const methods = new Map<string, unknown>();
  for (const { type, info } of record.chain) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(type.prototype)))
      if (name !== "constructor") methods.set(name, value);
    // Private methods can only be read from an instance.
    const instance = info?.methods && makeBare(record);
    for (const [name, read] of Object.entries(info?.methods ?? {})) methods.set(name, read(instance!));
  }
  return methods;
}

/** Keeps the stored outline as it was before the first turn. Each answer is undefined if the outline does not say. */
export class LastOutline {
  readonly #outline: Outline | undefined;

  constructor({ outline }: NodeState) {
    this.#outline = outline && new Map(outline);
  }

  method(className: string, name: string): ParameterList | undefined {
    const methods = this.#read<Table<ParameterList>>(`methods ${className}`);
    return methods && (Object.hasOwn(methods, name) ? methods[name] : []);
  }

  effect(name: string): ParameterList | undefined {
    return this.#read<ParameterList>(`effect ${name}`);
  }

  kind(className: string, field: string): ValueKind | undefined {
    return this.#read<Table<ValueKind>>(`kinds ${className}`)?.[field];
  }

  /** The entries of one sort, each with its name. */
  all(sort: "awaits" | "effect" | "schedules"): [name: string, texts: readonly string[]][] {
    const keys = [...(this.#outline?.keys() ?? [])].filter((key) => key.startsWith(`${sort} `));
    return keys.map((key) => [key.slice(sort.length + 1), this.#read<readonly string[]>(key)!]);
  }

  /** Whether the last run has kept the table of the open calls of peers up to date. */
  get hasTrackedOpenCalls(): boolean {
    return this.#outline?.get("defaults") === trackingMark;
  }

  #read<T>(key: string): T | undefined {
    const text = this.#outline?.get(key);
    return text === undefined ? undefined : (JSON.parse(text) as T);
  }
}
