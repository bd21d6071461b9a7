/**
 * Notices when a development server has loaded an app's module again, and says which of the apps that were made then is
 * the new version of a node's. Starts nothing.
 */
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import { forgetFiles } from "../../heap/classes/module-instances.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { AppDefinition, appWatchers } from "../../service/app.ts";
import { isUnderTest } from "./checked-options.ts";

/** Whether nodes follow edits. A test that imports two versions of a module wants a node with each. */
export function isDevelopment(): boolean {
  return process.env["NODE_ENV"] !== "production" && !isUnderTest();
}

/** Lets the classes of files that were renamed or deleted go. A bundle does not say where its files are. */
export function forgetMissingFiles(): void {
  forgetFiles((file) =>
    file.startsWith("file:") ? !existsSync(new URL(file)) : isAbsolute(file) && !existsSync(file),
  );
}

const all = new Set<EditedApps>();
/** The apps that are made now are no edits. */
let isCompleting = false;

export class EditedApps {
  #app: AppDefinition;
  /** Where and when the program has made it. */
  #madeAt: AppDefinition["madeAt"];
  readonly #variant: string;
  /** Of the version that was taken last. If its module awaits something, more may be added to it. */
  #taken: AppDefinition["servicesAt"] | undefined;
  /** The files whose next instance may make the app again. */
  readonly #files: Set<string>;
  /** A module may make several apps, and each step of `app().service()` is one. */
  #made: AppDefinition[] = [];
  readonly #watcher: (app: AppDefinition) => void;

  /** `onMade` is called while the module still runs: `take` its app later. */
  constructor(app: AppDefinition, onMade: () => void) {
    this.#app = app;
    this.#madeAt = app.madeAt;
    this.#variant = app.variant;
    this.#files = new Set(app.madeAt.files);
    this.#watcher = (made) => {
      const { last } = made.madeAt;
      const isNew = last !== undefined && last.number >= this.#madeAt.count && this.#files.has(last.file);
      if (isCompleting || !(isNew || made.servicesAt === this.#taken)) return;
      if (this.#made.push(made) === 1) onMade();
    };
    appWatchers.add(this.#watcher);
    all.add(this);
  }

  /** This app gets a node of its own, so it is no edit of another: a program may load one module for each customer. */
  static claim({ servicesAt }: AppDefinition): void {
    for (const each of all) each.#made = each.#made.filter((made) => made.servicesAt !== servicesAt);
  }

  /** The new version of the app. Undefined if only other apps were made. */
  take(onNote: (note: Note) => void): AppDefinition | undefined {
    const made = this.#made.splice(0);
    const { factories, perKey } = this.#app;
    const madeAt = this.#madeAt;
    const isAtSamePlace = ({ madeAt: { last, appsBefore } }: AppDefinition): boolean =>
      last?.file === madeAt.last?.file && appsBefore === madeAt.appsBefore;
    const alike = made.filter((each) =>
      perKey === undefined ? [...factories.keys()].some((name) => each.factories.has(name)) : each.perKey !== undefined,
    );
    const found =
      alike.findLast((each) => isAtSamePlace(each) && each.variant === this.#variant) ??
      alike.findLast(isAtSamePlace) ??
      alike.at(-1) ??
      made.findLast(isAtSamePlace);
    if (found === undefined) return undefined;
    for (const file of found.madeAt.files) this.#files.add(file);
    this.#madeAt = found.madeAt;
    this.#taken = found.servicesAt;
    return (this.#app = completed(found, this.#app, onNote));
  }

  stop(): void {
    appWatchers.delete(this.#watcher);
    all.delete(this);
    this.#made = [];
  }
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
  const app = new AppDefinition(found, found.factories, effects, found.perKey, http, found.metricReaders);
  isCompleting = false;
  return app;
}
