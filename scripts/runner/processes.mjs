// Divides test files among processes, and starts these under Node's test runner.
import { spawn, spawnSync } from "node:child_process";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { root } from "./repository.mjs";
import { isLong } from "./test-files.mjs";
import { readTimes } from "./times.mjs";

/** Two processes for each core, because many tests wait for processes and timers. */
export const concurrency = availableParallelism() * 2;
// A test that hangs fails, rather than the whole run. Far above what the files of one process take on a busy machine.
const timeoutMs = { short: 15 * 60_000, long: 90 * 60_000 };
// What still runs when all tests of a process have ended would keep it until then. The files' own `after` hooks may remove large folders.
const lingerMs = { beforeHooks: 10 * 60_000, afterHooks: 30_000 };
// Starting a process takes as long as most files, so some share one.
const filesInProcess = 8;
// Here files take long: fewer share a process, and these begin first, so that all processors are busy to the end.
const slow = ["faults", "cli", "examples", "pack", "library", "sim"];
const slowFilesInProcess = 3;
// Each of these takes many minutes, so they begin before all others.
const slowest = [
  "test/compatibility/sources/sources.long.test.ts",
  "test/kernel-checking/crashpoints.long.test.ts",
  "test/database/postgres.long.test.ts",
];
const alone = [
  // The tokens that it puts into the environment would lock the dashboards of other tests.
  "test/node/token-variables.test.ts",
  // It measures the memory of its own process.
  "test/node/http-hostile.test.ts",
  // These set NODE_ENV while they load, which would put the keys of other files' nodes to sleep.
  "test/keys/sleep/operators.test.ts",
  "test/node/erased-names.test.ts",
  "test/node/traps.test.ts",
];
const isAlone = (file) => alone.includes(file) || isLong(file);

/** Returns the files of each process, in the order in which the processes begin. */
export function groupsOf(files) {
  const folders = new Map([...slowest, ...slow].map((name) => [name, []]));
  for (const file of files) {
    const folder = isAlone(file) ? file : file.split("/")[1];
    if (!folders.has(folder)) folders.set(folder, []);
    folders.get(folder).push(file);
  }
  return [...folders].flatMap(([folder, inFolder]) => {
    const maxFiles = slow.includes(folder) ? slowFilesInProcess : filesInProcess;
    const processes = Math.ceil(inFolder.length / maxFiles);
    return Array.from({ length: processes }, (_, at) => inFolder.filter((_, i) => i % processes === at));
  });
}

export class TestProcesses {
  /** The processes of this run share files here, such as the packed package. */
  #folder = join(root, "node_modules/.maceken-tests", String(process.pid));
  #timesFile = join(this.#folder, "times.jsonl");
  #options = { cwd: root, env: { ...process.env, MACEKEN_RUN_FOLDER: this.#folder } };
  #args;
  #entries = 0;

  /** With a `title`, only the tests whose title contains it run. */
  constructor(nodeOptions, title) {
    // Processes are short, and all processors are busy: a garbage collector with threads of its own costs more than it brings.
    this.#args = ["--import", "./scripts/register.mjs", "--enable-source-maps", "--single-threaded-gc", ...nodeOptions];
    if (title === undefined) this.#args.push("--test-reporter=spec");
    else {
      const pattern = title.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
      // Without the test that waits for the files to load, a process would take its tests for ended before they begin.
      this.#args.push(`--test-name-pattern=/${pattern}/i`, "--test-name-pattern=^loads test/");
      this.#args.push("--test-reporter=./scripts/runner/matching-tests.mjs");
    }
    this.#args.push("--test-reporter-destination=stdout");
    // A killed run with the same process id may have left its files.
    rmSync(this.#folder, { recursive: true, force: true });
    mkdirSync(this.#folder, { recursive: true });
    process.on("exit", () => rmSync(this.#folder, { recursive: true, force: true }));
  }

  /** A file that lasts until the end of this run. */
  pathOf(name) {
    return join(this.#folder, name);
  }

  /** Runs the groups side by side, with Node's whole report, and returns the exit code. */
  runAll(groups) {
    return this.#runToEnd(this.#argsFor(groups));
  }

  /** Runs the file in the process that gets the debugger's option, and returns the exit code. */
  debug(file) {
    return this.#runToEnd([...this.#args, file]);
  }

  /** Starts one group, which writes to the file descriptor `output`. Its process leads a process group, so all that it starts can be ended. */
  start(files, output, env) {
    return spawn(process.execPath, this.#argsFor([files]), {
      cwd: root,
      env: { ...this.#options.env, ...env },
      stdio: ["ignore", output, output],
      detached: process.platform !== "win32",
    });
  }

  /** The times of the processes that have ended. */
  times() {
    return readTimes(this.#timesFile);
  }

  #runToEnd(args) {
    return spawnSync(process.execPath, args, { ...this.#options, stdio: ["ignore", "inherit", "inherit"] }).status ?? 1;
  }

  #argsFor(groups) {
    const timeout = timeoutMs[groups.flat().some(isLong) ? "long" : "short"];
    const entries = groups.map((files) => this.#writeEntry(files));
    return [...this.#args, "--test", `--test-concurrency=${concurrency}`, `--test-timeout=${timeout}`, ...entries];
  }

  /** Writes a file that imports these. Node starts such files in the order of their names. */
  #writeEntry(files) {
    const entry = join(this.#folder, `${String(this.#entries++).padStart(3, "0")}.test.mjs`);
    const imports = files.map((file) => `await import(${JSON.stringify(pathToFileURL(join(root, file)).href)});`);
    // A test that began while others are loaded, or prepare their folders, would have to wait in its midst.
    const text = `import { after, test } from "node:test";
import { recordTimesAtExit } from ${JSON.stringify(new URL("times.mjs", import.meta.url).href)};
recordTimesAtExit(${JSON.stringify(this.#timesFile)}, ${JSON.stringify(files)});
const linger = () => {
  console.error("all tests have ended, but something that they began still runs");
  process.exit(1);
};
// If a hook throws, the later ones do not run.
after(() => setTimeout(linger, ${lingerMs.beforeHooks}).unref());
let loaded;
const all = new Promise((resolve) => (loaded = resolve));
test(${JSON.stringify(`loads ${files.join(", ")}`)}, () => all);
try {
${imports.join("\n")}
} finally {
  after(() => setTimeout(linger, ${lingerMs.afterHooks}).unref());
  // A file that does not load must fail the process, and not leave it waiting.
  loaded();
}
`;
    writeFileSync(entry, text);
    return entry;
  }
}
