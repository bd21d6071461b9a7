/**
 * The kept sources of a release (test/fixtures/make-sources.ts) after the upgrade steps, laid over a packed package. To its tests this looks like their repository after a
 * build, but `maceken`, `#maceken/…` and the command all lead to the published files of that package.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { brotliDecompressSync } from "node:zlib";
import { type Ended, Started } from "../../lib/harness.ts";
import type { Plan, Release, Verdict } from "../../fixtures/releases.ts";
import { repository } from "../../lib/consumer-project.ts";
import { seed } from "../../lib/seed.ts";
import { spawnPiped } from "../../lib/started.ts";
import { removedSubjects } from "./changed-expectations.ts";
import { applyUpgradeSteps } from "./upgrade-steps.ts";

const preload = new URL("preload.mjs", import.meta.url).href;
const entry = fileURLToPath(new URL("entry.mjs", import.meta.url));
const reporter = fileURLToPath(new URL("reporter.mjs", import.meta.url));
/** Far above what one file takes on a busy machine. */
const timeoutMs = 15 * 60_000;

interface TestResult {
  readonly title: string;
  readonly isSkipped: boolean;
  /** The error with its stack, if the test has failed. */
  readonly failure?: string | undefined;
}

export interface TestRun {
  readonly ran: number;
  readonly skipped: number;
  /** The title and error of each test that has failed at a place that is not tolerated. */
  readonly failures: readonly string[];
  /** The tolerated places that have failed. */
  readonly failedPlaces: ReadonlySet<string>;
}

const linesOf = (file: string): string[] => readFileSync(file, "utf8").split("\n").slice(0, -1);

export class SourceTree {
  readonly directory: string;
  readonly plan: Plan;

  /** Makes `directory`, from the sources of `release` and the package in `tarball`. */
  constructor(directory: string, release: Release, tarball: string) {
    this.directory = directory;
    mkdirSync(directory);
    execFileSync("tar", ["-xf", tarball, "-C", directory, "--strip-components=1"]);
    for (const own of ["examples", "docs/guide", "docs/learn", "docs/product.md", "docs/recipes"])
      rmSync(join(directory, own), { recursive: true, force: true });
    const sources = brotliDecompressSync(readFileSync(release.path("sources.tar.br")));
    execFileSync("tar", ["-x", "-C", directory], { input: sources });
    applyUpgradeSteps(directory);
    const cuts = removedSubjects.flatMap(({ cut }) => cut?.[release.version] ?? []);
    for (const place of cuts) if (place.includes(":")) this.#blank(place);
    const { tests, compiled }: Plan = this.#readJson("plan.json");
    const isKept = (file: string): boolean => !cuts.includes(file);
    this.plan = { tests: tests.filter(isKept), compiled: compiled.filter(isKept) };

    const manifest = this.#readJson("package.json");
    const target = manifest.imports["#maceken/*"];
    manifest.imports["#maceken/*"] = { ...(typeof target === "string" ? {} : target), default: "./entries/*" };
    writeFileSync(join(directory, "package.json"), JSON.stringify(manifest));

    // A link for each package, so that caches are written here and not into this repository.
    const modules = join(directory, "node_modules");
    mkdirSync(modules);
    for (const name of readdirSync(join(repository, "node_modules")))
      if (!name.startsWith(".")) symlinkSync(join(repository, "node_modules", name), join(modules, name));
    symlinkSync(directory, join(modules, "maceken"));
  }

  /**
   * Runs a test file. An assertion that fails at one of the `tolerated` places (changed-expectations.ts) does not end its test. Any other error from
   * there does, but is no failure either.
   */
  async runTests(file: string, tolerated: readonly string[]): Promise<TestRun> {
    // Not beside the test, because some tests look at the files of other tests' folders.
    const stem = join(this.directory, `.${file.replaceAll("/", "-")}`);
    const [report, log] = [`${stem}.results`, `${stem}.tolerated`];
    for (const path of [report, log]) writeFileSync(path, "");
    const { code, stderr } = await this.#node(
      [
        "--import",
        preload,
        "--enable-source-maps",
        `--test-reporter=${reporter}`,
        `--test-reporter-destination=${report}`,
        entry,
        file,
      ],
      // Without MACEKEN_DAY, the date chooses among the cases of some kept tests.
      { MACEKEN_KEPT_TEST: JSON.stringify({ places: tolerated, log }), MACEKEN_DAY: String(seed) },
    );
    const reported = linesOf(report).map((line) => JSON.parse(line) as TestResult);
    const results = reported.filter(({ title, failure }) => title !== "loads" || failure !== undefined);
    const failedPlaces = new Set(linesOf(log));
    const failures: string[] = [];
    for (const { title, failure } of results) {
      if (failure === undefined) continue;
      const place = tolerated.find((each) => each === `${file}:${title}` || failure.includes(`/${each}:`));
      if (place === undefined) failures.push(`${title}: ${failure}`);
      else failedPlaces.add(place);
    }
    const isExplained = results.some(({ failure }) => failure !== undefined);
    if (results.length === 0 || (code !== 0 && !isExplained))
      failures.push(`exit code ${code} after ${results.length} tests: ${stderr.slice(-4_000)}`);
    const skipped = results.filter(({ isSkipped }) => isSkipped).length;
    return { ran: results.length - skipped, skipped, failures, failedPlaces };
  }

  /** `maceken check FILE`. */
  async check(file: string, ...options: string[]): Promise<Verdict & { readonly end: string | undefined }> {
    const { code, stdout } = await this.#node(["dist/bundle/main.js", "check", file, "--json", ...options]);
    const { end, violation } = JSON.parse(stdout || "{}") as { end?: string; violation?: { property: string } };
    return { exitCode: code, violated: violation?.property, end };
  }

  /** Compiles the examples and tests with the release's settings, and each new project with its own. Returns the compiler's errors. */
  async compile(): Promise<string[]> {
    // The upgrade steps leave some names unused.
    const compilerOptions = { noUnusedLocals: false };
    const settings = { extends: "./tsconfig.all.json", compilerOptions, include: [], files: this.plan.compiled };
    writeFileSync(join(this.directory, "tsconfig.kept.json"), JSON.stringify(settings));
    const projects = readdirSync(join(this.directory, "projects")).map((name) => `projects/${name}`);
    const errors: string[] = [];
    for (const project of ["tsconfig.kept.json", ...projects]) {
      const { code, stdout, stderr } = await this.#node(["node_modules/typescript/bin/tsc", "-p", project]);
      if (code !== 0) errors.push(...`${stdout}${stderr}`.trim().split(/\n(?=\S)/));
    }
    return errors;
  }

  #node(args: readonly string[], moreEnv: Record<string, string> = {}): Promise<Ended> {
    // The tests report to us and not to the runner of this process, and they search with their usual effort.
    const env = { NODE_TEST_CONTEXT: undefined, MACEKEN_EFFORT: undefined, ...moreEnv };
    const command = [process.execPath, "--single-threaded-gc", ...args];
    return new Started(spawnPiped(command, { cwd: this.directory, env, timeout: timeoutMs })).ended;
  }

  /** `place` is "FILE:LINE" or "FILE:FIRST-LAST". */
  #blank(place: string): void {
    const [, file, first, last = first] = /^(.*):(\d+)(?:-(\d+))?$/.exec(place)!;
    const path = join(this.directory, file!);
    const lines = readFileSync(path, "utf8").split("\n");
    writeFileSync(path, lines.fill("", Number(first) - 1, Number(last)).join("\n"));
  }

  #readJson(file: string): any {
    return JSON.parse(readFileSync(join(this.directory, file), "utf8"));
  }
}
