/** Loads the world or the apps of an earlier release beside the present ones, and finds out which nodes have changed. */
import type { DeploymentPlan } from "../verdict/deployment-plan.ts";
import { existsSync, readFileSync, realpathSync } from "node:fs";
import { relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { contentHash } from "../../base/hash.ts";
import { installLoader } from "../../compile/loader/loader.ts";
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import { classPathOf } from "../../compile/text/class-path.ts";
import { isDependency } from "../../compile/text/module-format.ts";
import { type EarlierCode, useRelease } from "../../heap/classes/module-instances.ts";
import { loadRetired } from "../../node/running/retired-modules.ts";
import { AppDefinition } from "../../service/app.ts";
import { WorldDefinition, worldLoading } from "../../sim/world/world-definition.ts";
import type { GapKind } from "../verdict/gaps.ts";
import type { AppSource, Deployment, GivenApp } from "../world/deployed-world.ts";
import { isWithin, ReleaseCopy } from "./release-copy.ts";

/** Returns the default export of a module. */
type Load = (file: string) => Promise<unknown>;

async function importDefault(file: string): Promise<unknown> {
  installLoader();
  return ((await import(pathToFileURL(file).href)) as { default?: unknown }).default;
}

/** `file` exports `present`. Errors: MK_USAGE, MK_FILE_NOT_FOUND, and those of loading a module. */
export async function deploymentOfWorld(
  plan: DeploymentPlan,
  file: string,
  present: WorldDefinition,
  load: Load = importDefault,
): Promise<Deployment> {
  if (!existsSync(file)) throw new MaceKenError("MK_FILE_NOT_FOUND", `there is no file ${file}`);
  const entry = realpathSync(file);
  const release = new EarlierRelease(plan, [entry], load);
  // The clients of the present world may call services that the earlier apps lack.
  worldLoading.omitsClients = release.lacks(entry);
  const before = await release.load(entry, WorldDefinition).finally(() => {
    worldLoading.omitsClients = false;
  });
  const nodes = Array.from(present.nodes, ([name, { app }]) => ({ name, app, file: entry }));
  return release.deployment(before, nodes);
}

/** The same for apps without a world. */
export async function deploymentOfApps(
  plan: DeploymentPlan,
  apps: readonly GivenApp[],
  load: Load,
): Promise<Deployment> {
  const release = new EarlierRelease(
    plan,
    apps.map(({ file }) => file),
    load,
  );
  const earlier: GivenApp[] = [];
  for (const { name, file } of apps)
    if (release.lacks(file)) release.gaps.push(["added", name]);
    else earlier.push({ name, file: release.copy.pathOf(file), app: await release.load(file, AppDefinition) });
  if (earlier.length === 0)
    throw new MaceKenError(
      "MK_USAGE",
      `${plan.release} has no ${apps.map(({ file }) => relative(".", file)).join(" or ")}`,
      {
        remedy:
          "If the files have moved, check a world that both releases have. A first deployment needs no --deployed.",
      },
    );
  const before = new WorldDefinition({
    nodes: Object.fromEntries(earlier.map(({ name, app }) => [name, app])) as never,
  });
  return { ...(await release.deployment(before, apps)), earlierApps: earlier };
}

class EarlierRelease {
  readonly copy: ReleaseCopy;
  readonly gaps: [GapKind, string][] = [];
  readonly #plan: DeploymentPlan;
  readonly #load: Load;
  readonly #code: EarlierCode;

  constructor(plan: DeploymentPlan, entries: readonly string[], load: Load) {
    const copy = new ReleaseCopy(plan.release, entries);
    this.copy = copy;
    this.#plan = plan;
    this.#load = load;
    for (const file of copy.changedLockFiles) this.gaps.push(["packages", relative(copy.root, file)]);
    const outside = entries
      .flatMap((entry) => [...programFiles(copy.pathOf(entry))])
      .filter((file) => !isWithin(copy.folder, file));
    const shared = new Set(outside.flatMap((file) => [file, pathToFileURL(file).href]));
    this.#code = { shares: (file) => file === "" || shared.has(file) || isDependency(file) };
  }

  lacks(file: string): boolean {
    return this.copy.borrowed.has(this.copy.pathOf(file)) || !isWithin(this.copy.root, file);
  }

  /** Loads the earlier version of a file, which must export an instance of `type`. */
  load<T>(file: string, type: new (...args: never[]) => T): Promise<T> {
    return this.#inRelease(async () => {
      const found = await this.#load(this.copy.pathOf(file));
      if (found instanceof type) return found;
      throw new Error(`${relative(".", file)} exports no ${type.name === AppDefinition.name ? "app" : "world"}`);
    });
  }

  async #inRelease<T>(run: () => Promise<T>): Promise<T> {
    useRelease(this.#code);
    try {
      return await run();
    } catch (error) {
      const { folder } = this.copy;
      const why = messageOf(error)
        .replaceAll(`${relative(".", folder)}/`, "")
        .replaceAll(`${folder}/`, "");
      throw new MaceKenError("MK_FILE_FAILED", `the release ${this.#plan.release} cannot be loaded: ${why}`, {
        cause: error,
        remedy:
          "Install the packages that it imports. If it needs files that git lacks, name a folder that has them all.",
      });
    } finally {
      useRelease(undefined);
    }
  }

  /** Each of the present nodes comes with the file from which it was loaded. */
  async deployment(before: WorldDefinition, present: readonly GivenApp[]): Promise<Deployment> {
    const { copy } = this;
    const { release, rollback = false, order = [] } = this.#plan;
    const wrong = order.find((name, at) => order.indexOf(name) !== at || !present.some((node) => node.name === name));
    if (wrong !== undefined)
      throw new MaceKenError(
        "MK_USAGE",
        `the order of deployments names ${JSON.stringify(wrong)}, which is no further node`,
        {
          remedy: `Name each node at most once: ${present.map(({ name }) => name).join(", ")}.`,
        },
      );
    for (const { app } of before.nodes.values()) await this.#inRelease(() => loadRetired(app));
    const changed = new Map<string, readonly [AppSource, AppSource]>();
    for (const { name, app, file } of present) {
      await loadRetired(app);
      const earlier = before.nodes.get(name)?.app;
      if (earlier === undefined) continue;
      const entry = copy.pathOf(file);
      const files = filesOfApp(earlier, entry);
      // The present world has brought the file of a new node with it.
      if (files[0] !== entry && copy.borrowed.has(files[0]!)) continue;
      for (const each of files)
        if (!isWithin(copy.folder, each)) this.gaps.push(["borrowed", relative(".", each)]);
        else if (each !== entry && copy.borrowed.has(each)) this.gaps.push(["borrowed", relative(copy.folder, each)]);
      const sources = [sourceOf(files), sourceOf(filesOfApp(app, file))] as const;
      // A program that reads files may have changed in these.
      const readsFiles = /["'](?:node:)?fs["'/]/.test(sources[1].text);
      if (readsFiles || sources[0].programHash !== sources[1].programHash) changed.set(name, sources);
    }
    const { id, folder } = copy;
    return {
      release,
      id,
      folder,
      rollback,
      order,
      before,
      code: this.#code,
      changed,
      gaps: this.gaps,
      refusals: new Set(),
    };
  }
}

/** The program's own files that an app may run, beginning with the one that made it. */
function filesOfApp({ madeAt, servicesAt }: AppDefinition, entry: string): string[] {
  const existing = (start: string): string[] => [...programFiles(start, false)].filter((file) => existsSync(file));
  const all = existing(entry);
  const makers = [madeAt, servicesAt].map(({ last }) =>
    last?.file.startsWith("file:") ? fileURLToPath(last.file) : "",
  );
  // The module that began last has made the app, unless modules can load others while they run.
  const loadsLate = all.some((file) => /\b(?:import|require)\s*\(/.test(readFileSync(file, "utf8")));
  return loadsLate || !makers.every((file) => all.includes(file)) ? all : [...new Set(makers.flatMap(existing))];
}

function sourceOf(files: readonly string[]): AppSource {
  const texts = files
    .map((file) => `${classPathOf(file)}\n${readFileSync(file, "utf8").replaceAll("\r\n", "\n")}`)
    .sort();
  const text = texts.join("\n");
  const helpers = texts.filter((each) => !/["']maceken["'/]/.test(each));
  return { text, programHash: contentHash(text), helpersHash: contentHash(helpers.join("\n")) };
}
