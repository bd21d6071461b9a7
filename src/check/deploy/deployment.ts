/** Loads the world or the apps of an earlier release beside the present ones, and finds out which nodes have changed. */
import { existsSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { attempt, MaceKenError, messageOf } from "../../base/error.ts";
import { contentHash } from "../../base/hash.ts";
import { programFiles } from "../../compile/loader/reachable-modules.ts";
import { classPathOf } from "../../compile/text/class-path.ts";
import { Declarations } from "../../compile/text/declarations.ts";
import { isCompilable, isDependency, isTypeScript } from "../../compile/text/module-format.ts";
import { stripTypes } from "../../compile/text/strip-types.ts";
import { structureOf } from "../../compile/text/structure.ts";
import { useRelease } from "../../heap/classes/module-instances.ts";
import { loadDefault, requireFile } from "../../node/running/load-default.ts";
import { loadRetired } from "../../node/running/retired-modules.ts";
import { AppDefinition } from "../../service/app.ts";
import { WorldDefinition, worldLoading } from "../../sim/world/world-definition.ts";
import type { DeploymentPlan, DeploymentSummary } from "../verdict/deployment-plan.ts";
import type { GapKind } from "../verdict/gaps.ts";
import { type DeployedWorld, withDeployment, worldWith } from "../world/deployed-world.ts";
import type { AppSource, Releases } from "../world/model-deployments.ts";
import { adviceFor } from "./advice.ts";
import { isWithin, ReleaseCopy } from "./release-copy.ts";

/** A program that imports `fs`, or computes the name of an import, may have changed in files that nothing names. */
const usesOtherFiles = /["'](?:node:)?fs["'/]|\b(?:import|require)\((?!\s*["'][^"']*["']\s*[,)])/;
const readsFiles = /\b(?:readFile|readdir|createReadStream)/;

export interface GivenApp {
  readonly name: string;
  /** The path of the app's module. */
  readonly file: string;
  readonly app: AppDefinition;
}

export class Deployment implements Releases {
  readonly release: string;
  readonly rollback: boolean;
  readonly order: readonly string[];
  readonly copy: ReleaseCopy;
  readonly changed = new Map<string, readonly [AppSource, AppSource]>();
  readonly gaps: [GapKind, string][] = [];
  readonly refusals = new Set<string>();
  readonly adviceFor = adviceFor;
  /** The apps of the earlier release, if the calls are generated. */
  readonly earlierApps: GivenApp[] = [];
  readonly isGenerated: boolean;
  before!: WorldDefinition;

  /** `present` is apps, or the world that `file` exports. Errors: MK_USAGE, MK_FILE_NOT_FOUND, MK_FILE_FAILED. */
  static async load(
    plan: DeploymentPlan,
    file: string,
    present: WorldDefinition | readonly GivenApp[],
  ): Promise<Deployment> {
    const isWorld = present instanceof WorldDefinition;
    const entry = requireFile(file);
    const nodes = isWorld ? Array.from(present.nodes, ([name, { app }]) => ({ name, app, file: entry })) : present;
    const deployment = new Deployment(plan, nodes, !isWorld);
    const { copy } = deployment;
    if (!isWorld && nodes.every((node) => copy.lacks(node.file)))
      throw new MaceKenError("MK_USAGE", `${plan.release} has none of the apps' files`, {
        remedy: "If they have moved, check a world that both releases have. A first deployment needs no --deployed.",
      });
    const files = nodes.flatMap((node) => [...programFiles(copy.pathOf(node.file))]);
    const shared = new Set(
      files.flatMap((each) => (isWithin(copy.folder, each) ? [] : [each, pathToFileURL(each).href])),
    );
    useRelease({ shares: (each) => each === "" || shared.has(each) || isDependency(each) });
    try {
      deployment.before = await (isWorld ? deployment.#loadWorld(entry, present) : deployment.#loadApps(nodes));
      for (const { app } of deployment.before.nodes.values()) await loadRetired(app);
    } catch (cause) {
      const why = copy.withoutFolder(messageOf(cause));
      throw new MaceKenError("MK_FILE_FAILED", `the release ${plan.release} cannot be loaded: ${why}`, {
        cause,
        remedy:
          "Install the packages that it imports. If it needs files that git lacks, name a folder that has them all.",
      });
    } finally {
      useRelease(undefined);
      worldLoading.omitsClients = false;
    }
    for (const node of nodes) {
      await loadRetired(node.app);
      deployment.#compare(node);
    }
    return deployment;
  }

  private constructor(plan: DeploymentPlan, nodes: readonly GivenApp[], isGenerated: boolean) {
    const { release, rollback = false, order = [] } = plan;
    const names = nodes.map(({ name }) => name);
    const wrong = order.find((name, at) => order.indexOf(name) !== at || !names.includes(name));
    if (wrong !== undefined)
      throw new MaceKenError("MK_USAGE", `the order of deployments names "${wrong}", which is no further node`, {
        remedy: `Name each node at most once: ${names.join(", ")}.`,
      });
    this.release = release;
    this.rollback = rollback;
    this.order = order;
    this.isGenerated = isGenerated;
    this.copy = new ReleaseCopy(release, [...new Set(nodes.map(({ file }) => file))]);
    for (const file of this.copy.changedLockFiles) this.gaps.push(["packages", relative(this.copy.root, file)]);
  }

  async #loadWorld(file: string, present: WorldDefinition): Promise<WorldDefinition> {
    // The clients of the present world may call services that the earlier apps lack.
    worldLoading.omitsClients = this.copy.lacks(file);
    const world = await loadDefault(this.copy.pathOf(file));
    if (!(world instanceof WorldDefinition)) throw new Error(`${relative(".", file)} exports no world`);
    const ofPresent = { clients: present.clients, nextCall: present.nextCall.bind(present) };
    return this.copy.lacks(file) ? worldWith(world, ofPresent) : world;
  }

  async #loadApps(apps: readonly GivenApp[]): Promise<WorldDefinition> {
    for (const { name } of apps.filter(({ file }) => this.copy.lacks(file))) this.gaps.push(["added", name]);
    for (const { name, file } of apps.filter(({ file }) => !this.copy.lacks(file))) {
      const app = await loadDefault(this.copy.pathOf(file));
      if (!(app instanceof AppDefinition)) throw new Error(`${relative(".", file)} exports no app`);
      this.earlierApps.push({ name, file: this.copy.pathOf(file), app });
    }
    return new WorldDefinition({
      nodes: Object.fromEntries(this.earlierApps.map(({ name, app }) => [name, app])) as never,
    });
  }

  /** Notes whether a node is deployed, and which of the files of its old app are present ones. */
  #compare({ name, app, file }: GivenApp): void {
    const { folder, borrowed } = this.copy;
    const earlier = this.before.nodes.get(name)?.app;
    if (earlier === undefined) return;
    const entry = this.copy.pathOf(file);
    const files = filesOfApp(earlier, entry);
    // The present world has brought the file of a new node with it.
    if (files[0] !== entry && borrowed.has(files[0]!)) return;
    for (const each of files)
      if (!isWithin(folder, each)) this.gaps.push(["borrowed", relative(".", each)]);
      else if (each !== entry && borrowed.has(each)) this.gaps.push(["borrowed", relative(folder, each)]);
    const presentFiles = filesOfApp(app, file);
    const sources = [sourceOf(files), sourceOf(presentFiles)] as const;
    const [old, present] = sources;
    if (readsFiles.test(old.text)) this.gaps.push(["files", name]);
    const isSame =
      presentFiles.length === files.length &&
      presentFiles.every((each) => files.includes(this.copy.pathOf(each)) || files.includes(each)) &&
      [...files, ...(usesOtherFiles.test(present.text) ? this.copy.files : [])].every(
        (each) => !isWithin(folder, each) || hasSameCode(each, join(this.copy.root, relative(folder, each))),
      );
    if (!isSame) this.changed.set(name, sources);
  }

  /** The world in which `present` is deployed over the earlier release. */
  worldOf(present: WorldDefinition, other?: Partial<Releases>): DeployedWorld {
    return withDeployment(present, { ...this, ...other });
  }

  get summary(): DeploymentSummary {
    const refusals = Array.from(this.refusals, (each) => this.copy.withoutFolder(each));
    return { release: this.release, nodes: [...this.changed.keys()], refusals };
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

/** Whether two files differ at most in comments, layout and types. */
function hasSameCode(one: string, other: string): boolean {
  if (!existsSync(other)) return false;
  const texts = [one, other].map((file) => readFileSync(file, "latin1").replaceAll("\r\n", "\n"));
  if (texts[0] === texts[1] || !isCompilable(one)) return texts[0] === texts[1];
  const codeOf = (file: string): string => {
    const text = readFileSync(file, "utf8");
    return structureOf(new Declarations().add(file, isTypeScript(file) ? stripTypes(text, file, "module").code : text));
  };
  // The release may have files that do not compile, and that no app imports.
  return attempt(() => codeOf(one) === codeOf(other)) ?? false;
}

function sourceOf(files: readonly string[]): AppSource {
  const texts = files
    .map((file) => `${classPathOf(file)}\n${readFileSync(file, "utf8").replaceAll("\r\n", "\n")}`)
    .sort();
  const text = texts.join("\n");
  const helpers = texts.filter((each) => !/["']maceken["'/]/.test(each));
  return { text, programHash: contentHash(text), helpersHash: contentHash(helpers.join("\n")) };
}
