/**
 * A process may run one module several times: a development server loads it again after an edit, and Next.js loads it
 * once for pages and once for routes. Each such instance has classes and constants of its own, under the same names.
 * While a node runs, these names mean the instances that its app was made with.
 */
import { hashOfLoadedCode, hashOfLoadedHelpers, noteLoadedCode, noteLoadedHelper } from "../../base/hash.ts";

/** The objects that the variables of a module hold, by name. Reading one throws before the module has reached it. */
export type ModuleVariables = () => Readonly<Record<string, () => unknown>>;

/** What the compiler says about one load of a module. */
export interface ModuleLoad {
  /** A hash of the module's text. */
  readonly hash: string;
  /** It does not import maceken, or it is a bundle that may contain such modules. */
  readonly isHelper?: true;
  /** Whether a development server runs the module. */
  readonly isServed?: true;
  /** The module's URL with its query. Only given if the module can read it. */
  readonly url?: string;
  /** Set by the module when its last statement has run. */
  readonly hasEnded?: true;
}

export interface ModuleSource {
  readonly file: string;
  readonly load?: ModuleLoad | undefined;
}

export interface ModuleInstance {
  /** The same for all instances of one file. Empty for a library, which nobody edits. */
  readonly file: string;
  /** How many instances began before. */
  readonly number: number;
  /** Undefined in a library. */
  readonly load: ModuleLoad | undefined;
  /** The number of the instance with which the file's text last changed; 0 if it never has. */
  readonly changedAt: number;
  /**
   * Identifies a set of modules that import only each other, such as the pages or the routes of Next.js. Undefined if
   * the process has only one.
   */
  readonly layer: object | undefined;
  readonly variables: ModuleVariables;
  /** Undefined unless the instance was loaded for an earlier release. */
  readonly release: EarlierCode | undefined;
  /** Whether the instance was dropped, so that no node can start with it any more. */
  isForgotten: boolean;
}

/** An earlier release of the program, which the model checker has loaded beside the present one. */
export interface EarlierCode {
  /** Whether this release runs the same instance of that file as the present one, as it does for packages. */
  shares(file: string): boolean;
}

/** Which instances there were when `app()` was called. */
export interface CodeMoment {
  readonly count: number;
  /** The instance that began last, which is usually the one that called `app()`. */
  readonly last: ModuleInstance | undefined;
  /** How many apps were made since `last` began. */
  readonly appsBefore: number;
  /** The modules that were loaded for this app, since the app before it, by file. */
  readonly files: ReadonlyMap<string, ModuleInstance>;
  /** A hash of all modules that were loaded by then. */
  readonly codeHash: number;
  /** A hash of the helper modules among them (base/hash.ts), with the versions of their packages. */
  readonly helpersHash: string;
  /** Undefined unless the app is one of an earlier release. */
  readonly release: EarlierCode | undefined;
}

/** Older instances of a file are forgotten when a node starts, so that a day of edits does not fill the memory. */
const keptOfFile = 8;

const byPath = new Map<string, ModuleInstance[]>();
let count = 0;
let last: ModuleInstance | undefined;
let appsSinceLast = 0;
let files = new Map<string, ModuleInstance>();
const latestByFile = new Map<string, ModuleInstance>();
let hasRepeated = false;
/** The `CodeMoment` of each running node's app. The last one decides what names mean. */
const moments: CodeMoment[] = [];
let changes = 0;
let usedRelease: EarlierCode | undefined;

/** Registers a new instance of a module. `path` is the path under which its classes are registered. */
export function beginInstance(
  path: string,
  variables: ModuleVariables,
  source: ModuleSource,
  layer: object | undefined,
): void {
  // An import with a query is how Node loads a module again.
  const file = source.file.replace(/^(file:[^?#]*).*/, "$1");
  const { load } = source;
  // The loader sees neither the modules of a bundle nor those that its own thread compiles.
  if (load !== undefined) noteLoadedCode(load.hash);
  if (load?.isHelper === true) noteLoadedHelper(load.hash);
  const number = count++;
  const before = latestByFile.get(file);
  const changedAt = before !== undefined && before.load?.hash !== load?.hash ? number : (before?.changedAt ?? 0);
  const release = usedRelease?.shares(file) === false ? usedRelease : undefined;
  last = { file, number, load, changedAt, layer, variables, release, isForgotten: false };
  latestByFile.set(file, last);
  if (appsSinceLast > 0) files = new Map();
  appsSinceLast = 0;
  files.set(file, last);
  hasRepeated ||= byPath.has(path) || layer !== undefined || release !== undefined;
  byPath.getOrInsert(path, []).push(last);
}

/** Returns the instance to which a class belongs that is now being defined under this path. */
export function latestInstance(path: string): ModuleInstance | undefined {
  return byPath.get(path)?.findLast(isOfUsedRelease);
}

/** From now on, names mean the modules of this release, and new modules belong to it. Undefined stands for the present release. */
export function useRelease(release: EarlierCode | undefined): void {
  if (release === usedRelease) return;
  usedRelease = release;
  changes++;
}

function isOfUsedRelease({ release, file }: ModuleInstance): boolean {
  return release === usedRelease || (release === undefined && usedRelease!.shares(file));
}

export function latestInstanceOfFile(file: string): ModuleInstance | undefined {
  return latestByFile.get(file);
}

/** Call it for each app. `before`: the moment of the app from which it is derived. */
export function takeMoment(before?: CodeMoment): CodeMoment {
  if (before?.count === count) return before;
  const hashes = { codeHash: hashOfLoadedCode(), helpersHash: hashOfLoadedHelpers() };
  return { count, last, appsBefore: appsSinceLast++, files, ...hashes, release: usedRelease ?? before?.release };
}

/** Lets names mean the instances of this moment, until the returned function is called. */
export function useInstancesOf(moment: CodeMoment): () => void {
  const change = (): void => {
    if (hasRepeated) changes++;
  };
  moments.push(moment);
  if (hasRepeated) forget((each, all) => !isInUse(each, all) && laterOfFile(each, all).length >= keptOfFile);
  change();
  return () => {
    moments.splice(moments.lastIndexOf(moment), 1);
    change();
  };
}

/** For files that were deleted or renamed: their classes are then found where they have moved to. */
export function forgetFiles(isGone: (file: string) => boolean): void {
  forget(({ file }) => file !== "" && isGone(file));
  changes++;
}

function forget(isMeant: (instance: ModuleInstance, ofPath: readonly ModuleInstance[]) => boolean): void {
  for (const [path, all] of byPath) {
    for (const each of all.filter((one) => isMeant(one, all))) each.isForgotten = true;
    byPath.set(
      path,
      all.filter(({ isForgotten }) => !isForgotten),
    );
  }
}

function laterOfFile({ file, number }: ModuleInstance, all: readonly ModuleInstance[]): readonly ModuleInstance[] {
  return all.filter((each) => each.file === file && each.number > number);
}

/** A counter that increases whenever the results of `isUsed` may change. */
export function changesOfUse(): number {
  return changes;
}

/** Whether the names of this path mean this instance. While no node runs, they mean all. */
export function isUsed(path: string, instance: ModuleInstance): boolean {
  return hasRepeated ? isInUse(instance, byPath.get(path)!) : !instance.isForgotten;
}

/** Returns the variables of the module instance that is in use. Undefined if the module has not registered itself. */
export function usedVariables(path: string): ModuleVariables | undefined {
  const all = byPath.get(path);
  return all && (all.findLast((each) => isUsed(path, each))?.variables ?? (() => ({})));
}

function isInUse(instance: ModuleInstance, all: readonly ModuleInstance[]): boolean {
  if (!isOfUsedRelease(instance)) return false;
  const moment = moments.at(-1);
  if (instance.isForgotten || moment === undefined) return !instance.isForgotten;
  const layer = moment.last?.layer;
  if (layer !== undefined && instance.layer !== undefined && instance.layer !== layer) return false;
  if (instance.file === "") return true;
  const same = all.filter((each) => each.file === instance.file && each.layer === instance.layer);
  // For a module that was only loaded after the app was made, its first instance is used.
  return instance === (same.findLast(({ number }) => number < moment.count) ?? same[0]);
}
