/**
 * Notices when a development server has loaded an app's module again, and says which of the apps that were made then is
 * the new version of a node's. Starts nothing.
 */
import { existsSync } from "node:fs";
import { isAbsolute } from "node:path";
import { forgetFiles } from "../../heap/classes/module-instances.ts";
import { type AppDefinition, appWatchers } from "../../service/app.ts";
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

export class EditedApps {
  #app: AppDefinition;
  /** The files whose next instance may make the app again. */
  readonly #files: Set<string>;
  /** A module may make several apps, and each step of `app().service()` is one. */
  #made: AppDefinition[] = [];
  readonly #watcher: (app: AppDefinition) => void;

  /** `onMade` is called while the module still runs: `take` its app later. */
  constructor(app: AppDefinition, onMade: () => void) {
    this.#app = app;
    this.#files = new Set(app.madeAt.files);
    this.#watcher = (made) => {
      const { last } = made.madeAt;
      if (last === undefined || last.number < this.#app.madeAt.count || !this.#files.has(last.file)) return;
      if (this.#made.push(made) === 1) onMade();
    };
    appWatchers.add(this.#watcher);
  }

  /** The new version of the app. Undefined if only other apps were made. */
  take(): AppDefinition | undefined {
    const made = this.#made.splice(0);
    const { madeAt, factories, perKey } = this.#app;
    const isAtSamePlace = ({ madeAt: { last, appsBefore } }: AppDefinition): boolean =>
      last?.file === madeAt.last?.file && appsBefore === madeAt.appsBefore;
    const alike = made.filter((each) =>
      perKey === undefined ? [...factories.keys()].some((name) => each.factories.has(name)) : each.perKey !== undefined,
    );
    const found = alike.findLast(isAtSamePlace) ?? alike.at(-1) ?? made.findLast(isAtSamePlace);
    if (found === undefined) return undefined;
    for (const file of found.madeAt.files) this.#files.add(file);
    this.#app = found;
    return found;
  }

  stop(): void {
    appWatchers.delete(this.#watcher);
  }
}
