/**
 * Notices when a development server has loaded an app's module again, and says which of the apps that were made then is
 * the new version of a node's. A program may also load one module for each customer, and a node that took another customer's app
 * would let that customer in, so an app counts only if its code was edited and nothing says that it is for somebody else. Starts nothing.
 *
 * A module *instance* is one evaluation of a file, and instances are numbered in order. An app's `madeAt` has the
 * instances that were loaded when it was made.
 */
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import { forgetFiles, latestInstanceOfFile, type ModuleInstance } from "../../heap/classes/module-instances.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { AppDefinition, appWatchers } from "../../service/app.ts";
import { isUnderTest } from "./checked-options.ts";

/**
 * The default of `followEdits` for this app. It is false in tests, because a test that imports two versions of a module
 * wants a node with each.
 */
export function isInDevelopment({ madeAt }: AppDefinition): boolean {
  const mode = process.env["NODE_ENV"]?.trim();
  if (mode === "production" || isUnderTest()) return false;
  return mode === "development" || [...madeAt.files.values()].some(isServed);
}

function isServed({ load }: ModuleInstance): boolean {
  return load?.isServed === true;
}

function isRunning({ load }: ModuleInstance): boolean {
  return load !== undefined && load.hasEnded !== true;
}

/** Forgets the classes of files that were renamed or deleted. Files of a bundle have no known paths, and are kept. */
export function forgetMissingFiles(): void {
  forgetFiles((file) =>
    file.startsWith("file:") ? !existsSync(new URL(file)) : isAbsolute(file) && !existsSync(file),
  );
}

const all = new Set<EditedApps>();
/** Set while `completed` builds an app, which must not count as an edit. */
let isCompleting = false;

export class EditedApps {
  #app: AppDefinition;
  /** The modules that were loaded when the program made the app. */
  #madeAt: AppDefinition["madeAt"];
  readonly #variant: string;
  /** The version that was taken last, and its modules that were awaiting something then. These may add more to it. */
  #taken: { readonly servicesAt: AppDefinition["servicesAt"]; readonly running: readonly ModuleInstance[] } | undefined;
  /** The files whose next instance may make the app again, each with its parameters. */
  readonly #files = new Map<string, string>();
  /** Instances from this number on were loaded after the node's first app. */
  readonly #firstReload: number;
  /** A module may make several apps, and each step of `app().service()` is one. */
  #made: AppDefinition[] = [];
  readonly #watcher: (app: AppDefinition) => void;

  /** `onMade` is called while the module still runs: `take` its app later. */
  constructor(app: AppDefinition, onMade: () => void) {
    this.#app = app;
    this.#madeAt = app.madeAt;
    this.#variant = app.variant;
    this.#firstReload = app.madeAt.count;
    this.#addFilesOf(app);
    this.#watcher = (made) => {
      if (isCompleting || !(this.#isEdit(made) || this.#continuesTaken(made))) return;
      if (this.#made.push(made) === 1) onMade();
    };
    appWatchers.add(this.#watcher);
    all.add(this);
  }

  #addFilesOf({ madeAt }: AppDefinition): void {
    for (const [file, instance] of madeAt.files) this.#files.set(file, parametersOf(instance));
  }

  /** Whether the app comes from this node's files, loaded again with other code and the same parameters. */
  #isEdit({ madeAt: { last, files }, servicesAt }: AppDefinition): boolean {
    const { count } = this.#madeAt;
    if (last === undefined || last.number < count || !this.#files.has(last.file)) return false;
    // An app that a function makes after its module has loaded belongs to that function's caller.
    if (this.#reloading().length === 0) return false;
    const loaded = [...servicesAt.files.values(), ...files.values()].filter(({ number }) => number >= count);
    if (loaded.some((each) => this.#files.has(each.file) && this.#files.get(each.file) !== parametersOf(each)))
      return false;
    // A development server also reloads a module after an edit of a file that we do not compile, such as JSON.
    return loaded.some((each) => isServed(each) || each.changedAt >= count);
  }

  #continuesTaken({ servicesAt }: AppDefinition): boolean {
    return servicesAt === this.#taken?.servicesAt && this.#taken.running.some(isRunning);
  }

  /** The node's modules that are being evaluated again at this moment. */
  #reloading(): ModuleInstance[] {
    const latest = Array.from(this.#files.keys(), (file) => latestInstanceOfFile(file)!);
    return latest.filter((each) => each.number >= this.#firstReload && isRunning(each));
  }

  /** Whether the same module has made a twin of the app for another node. Nothing tells which of its new apps is for which node. */
  #hasTwin(): boolean {
    const { last } = this.#madeAt;
    return [...all].some((other) => {
      const file = other.#madeAt.last?.file;
      const isSameModule =
        file !== undefined && file === last?.file && other.#files.get(file) === this.#files.get(file);
      return isSameModule && areTwins(this.#app, other.#app);
    });
  }

  /** This app gets a node of its own, so it is no edit of another: a program may load one module for each customer. */
  static claim({ servicesAt }: AppDefinition): void {
    for (const each of all) each.#made = each.#made.filter((made) => made.servicesAt !== servicesAt);
  }

  /** The new version of the app. Undefined if only other apps were made. */
  take(onNote: (note: Note) => void): AppDefinition | undefined {
    const made = this.#made.splice(0);
    const madeAt = this.#madeAt;
    const isAtSameLocation = ({ madeAt: { last, appsBefore } }: AppDefinition): boolean =>
      last?.file === madeAt.last?.file && appsBefore === madeAt.appsBefore;
    const alike = made.filter((each) => areAlike(this.#app, each));
    const found =
      alike.findLast((each) => isAtSameLocation(each) && each.variant === this.#variant) ??
      alike.findLast(isAtSameLocation) ??
      alike.at(-1) ??
      made.findLast(isAtSameLocation);
    if (found === undefined) return undefined;
    if (this.#hasTwin()) {
      onNote({ level: "warn", message: twinWarning });
      return undefined;
    }
    this.#addFilesOf(found);
    this.#madeAt = found.madeAt;
    this.#taken = { servicesAt: found.servicesAt, running: this.#reloading() };
    return (this.#app = completed(found, this.#app, onNote));
  }

  stop(): void {
    appWatchers.delete(this.#watcher);
    all.delete(this);
    this.#made = [];
  }
}

const twinWarning =
  "the node keeps its code, because the edited module makes apps for several nodes with the same functions; restart the process, or use `sharedNode`, which knows each node by its name";

/** Parameters that only get around Node's cache of modules: `v=2`, `t=2`, and the values of `Date.now()` and `Math.random()`. */
const cacheBuster = /^(?:[tv]|version)=[\d.]+$|(?:^|=)(?:\d{13}(?:\.\d+)?|0\.\d+)$/;

/** What a module can read from its URL to make another app, as in `./tenant.ts?tenant=bob`. */
function parametersOf({ load }: ModuleInstance): string {
  const [, ...parameters] = load?.url?.split(/[?&#]/) ?? [];
  return parameters.filter((each) => !cacheBuster.test(each)).join("&");
}

/** Whether two apps have the same services, and an `authenticate` or an effect that differs only in the variables that it has captured. */
function areTwins(one: AppDefinition, other: AppDefinition): boolean {
  const differInClosure = (a: unknown, b: unknown): boolean => a !== b && String(a) === String(b);
  return (
    areAlike(one, other) &&
    (differInClosure(one.httpOptions?.authenticate, other.httpOptions?.authenticate) ||
      Object.entries(one.effects).some(([name, effect]) => differInClosure(effect, other.effects[name])))
  );
}

function areAlike({ factories, kinds, hasUnnamedKeys }: AppDefinition, other: AppDefinition): boolean {
  if (hasUnnamedKeys) return other.hasUnnamedKeys;
  return (
    [...factories.keys()].some((name) => other.factories.has(name)) ||
    [...kinds.all.values()].some(({ storedAs }) => other.kinds.find(storedAs) !== undefined)
  );
}

/** Code that has not run again, or not yet, may have added effects and `authenticate`. An edit must not open the node to everybody. */
function completed(found: AppDefinition, before: AppDefinition, onNote: (note: Note) => void): AppDefinition {
  const { httpOptions } = before;
  const losesLogin = httpOptions?.authenticate !== undefined && found.httpOptions?.authenticate === undefined;
  if (losesLogin)
    onNote({
      level: "warn",
      message:
        "the edited app has no `authenticate`, so the node keeps the one it has; restart the process to remove it",
    });
  const http = losesLogin
    ? { ...httpOptions, ...found.httpOptions, authenticate: httpOptions.authenticate }
    : found.httpOptions;
  const effects = { ...before.effects, ...found.effects };
  isCompleting = true;
  const app = new AppDefinition(found, found.factories, effects, http, found.metricReaders);
  isCompleting = false;
  return app;
}
