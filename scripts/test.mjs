// Runs the test files of a tier (tiers.mjs), or those whose path contains one of the words. Node 20's runner takes no patterns, so the
// files are listed here. It does not build: the script `pretest` does.
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, relative, sep } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { runOnNodes, supportedNodes } from "./test-nodes.mjs";
import { printTimes } from "./test-times.mjs";
import { isLong, tiers, tiersOf } from "./tiers.mjs";

const help = `npm test -- [WORD…] [OPTIONS]

Runs the tier core. A word, --short, --long or --name chooses among all tiers instead.

  WORD…             only files whose path contains one of the words, such as kernel/ or codec/reader
  --tier NAME       the files of this tier, and of those before it
  --skip-tier NAME  not the files of this tier, nor of those before it
  --short, --long   only the short files, or only those called *.long.test.ts
  --name TEXT       only tests whose title contains the text, in any case. Alone, it searches the short files
  --node VERSIONS   run on these major versions of Node, such as 24 or 22,26; "all" is ${supportedNodes}
  --times           print the processor time and wall time of each test process
  --list            print the chosen files, and run nothing
  --inspect-brk     run one file in a process that waits for a debugger
  --help            this text

The tiers:

${tiers.map(({ name, about }) => `  ${name.padEnd(6)}${about}`).join("\n")}

Other options are passed to Node. MACEKEN_SEED=7 gives random tests another seed, and MACEKEN_EFFORT=20 makes them look longer.
Node 24, for example, is $MACEKEN_NODE_24, or the Node that runs this command. Otherwise micromamba installs it from conda-forge.`;

// A test that hangs fails, rather than the whole run. Far above what the files of one process take on a busy machine.
const timeoutMs = { short: 15 * 60_000, long: 90 * 60_000 };
// What still runs when all tests of a process have ended would keep it until then.
const lingerMs = 30_000;
// Two for each core: many tests wait for processes and timers.
const concurrency = availableParallelism() * 2;
const root = fileURLToPath(new URL("..", import.meta.url));
// The processes of this run share files here, such as the packed package.
const folder = join(root, "node_modules/.maceken-tests", String(process.pid));
const timesFile = join(folder, "times.jsonl");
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
// The first measures the memory of its own process.
const isAlone = (file) => file === "test/node/http-hostile.test.ts" || isLong(file);

const { words, nodeOptions, given } = readArguments(process.argv.slice(2));
if (given.help) {
  console.log(help);
  process.exit(0);
}
if (given.node !== undefined) process.exit(runOnNodes(given.node, argumentsWithoutNode()));
const isChosenByHand = words.length > 0 || given.short || given.long || given.name !== undefined;
const lastTier = tierIndex(given.tier ?? (isChosenByHand ? "long" : "core"));
const skippedTier = given["skip-tier"] === undefined ? -1 : tierIndex(given["skip-tier"]);
const isOnlyNamed = given.name !== undefined && words.length === 0 && !given.long && given.tier === undefined;
const tierOf = findTestFiles();
const matching = [...tierOf.keys()]
  .filter((file) => words.length === 0 || words.some((word) => file.includes(word)))
  .filter((file) => (isLong(file) ? !given.short && !isOnlyNamed : !given.long));
const files = matching.filter((file) => tierOf.get(file) > skippedTier && tierOf.get(file) <= lastTier);
if (files.length === 0) fail(`no test file matches ${process.argv.slice(2).join(" ")}`);

const status = given.list ? list() : run();
reportLeftOut();
process.exitCode = status;

function readArguments(args) {
  const read = { words: [], nodeOptions: [], given: {} };
  for (let arg = args.shift(); arg !== undefined; arg = args.shift()) {
    const [, option, value] = /^--(name|tier|skip-tier|node)(?:=(.*))?$/s.exec(arg) ?? [];
    if (option !== undefined) read.given[option] = value ?? args.shift() ?? fail(`--${option} takes a value`);
    else if (/^--(?:short|long|times|list|help)$/.test(arg)) read.given[arg.slice(2)] = true;
    else (arg.startsWith("-") ? read.nodeOptions : read.words).push(arg);
  }
  return read;
}

function argumentsWithoutNode() {
  const others = Object.entries(given)
    .filter(([option]) => option !== "node")
    .map(([option, value]) => (value === true ? `--${option}` : `--${option}=${value}`));
  return [...words, ...nodeOptions, ...others];
}

function tierIndex(name) {
  const index = tiers.findIndex((tier) => tier.name === name);
  return index >= 0
    ? index
    : fail(`there is no tier ${name}; the tiers are ${tiers.map((tier) => tier.name).join(", ")}`);
}

/** Returns the index of the tier of each test file. */
function findTestFiles() {
  const all = readdirSync(join(root, "test"), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith(".test.ts"))
    .map((entry) => relative(root, join(entry.parentPath, entry.name)).replaceAll(sep, "/"));
  try {
    return tiersOf(all.sort());
  } catch (error) {
    return fail(error.message);
  }
}

function list() {
  console.log(files.join("\n"));
  return 0;
}

/** Returns the exit code. */
function run() {
  // Processes are short, and all processors are busy: a garbage collector with threads of its own costs more than it brings.
  const args = ["--import", "./scripts/register.mjs", "--enable-source-maps", "--single-threaded-gc", ...nodeOptions];
  if (nodeOptions.some((option) => option.startsWith("--inspect"))) {
    if (files.length > 1) fail(`a debugger takes one file, and these match:\n${files.join("\n")}`);
  } else
    args.push(
      "--test",
      `--test-concurrency=${concurrency}`,
      `--test-timeout=${timeoutMs[files.some(isLong) ? "long" : "short"]}`,
    );
  if (given.name === undefined) args.push("--test-reporter=spec");
  else {
    const pattern = given.name.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
    args.push(`--test-name-pattern=/${pattern}/i`, "--test-reporter=./scripts/matching-tests.mjs");
  }
  args.push("--test-reporter-destination=stdout");
  // A killed run with the same process id may have left its files.
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  const entries = files.length > 1 || given.times ? together(files) : files;
  const { status } = spawnSync(process.execPath, [...args, ...entries], {
    stdio: ["ignore", "inherit", "inherit"],
    cwd: root,
    env: { ...process.env, MACEKEN_RUN_FOLDER: folder },
  });
  if (given.times) printTimes(timesFile);
  return status ?? 1;
}

/** A list stays a plain list of files, so the report then goes to standard error. */
function reportLeftOut() {
  const print = given.list ? console.error : console.log;
  for (const [index, { name, command, about }] of tiers.entries()) {
    const left = matching.filter((file) => index > lastTier && tierOf.get(file) === index);
    if (left.length === 0) continue;
    print(`\nLeft out: ${left.length} test files of the tier ${name} (${about}).`);
    print(`Run them with: ${command} --skip-tier ${tiers[index - 1].name}`);
  }
  if (!isChosenByHand && lastTier === 0) print("\nTo run the tests of one folder, name it: npm test -- cli/ --short");
}

/** Files that import one or several, in place of those, and are named in the order in which they begin. */
function together(files) {
  const rooms = new Map([...slowest, ...slow].map((name) => [name, []]));
  for (const file of files) {
    const room = isAlone(file) ? file : file.split("/")[1];
    if (!rooms.has(room)) rooms.set(room, []);
    rooms.get(room).push(file);
  }
  return [...rooms]
    .flatMap(([room, of]) => {
      const most = slow.includes(room) ? slowFilesInProcess : filesInProcess;
      const processes = Math.ceil(of.length / most);
      return Array.from({ length: processes }, (_, at) => of.filter((_, i) => i % processes === at));
    })
    .map((of, at) => {
      const entry = join(folder, `${String(at).padStart(3, "0")}.test.mjs`);
      const imports = of.map((file) => `await import(${JSON.stringify(pathToFileURL(join(root, file)).href)});`);
      // A test that began while others are loaded, or prepare their folders, would have to wait in its midst.
      const text = `import { after, test } from "node:test";
${given.times ? timing(of) : ""}
const linger = () => {
  console.error("all tests have ended, but something that they began still runs");
  process.exit(1);
};
after(() => setTimeout(linger, ${lingerMs}).unref());
let loaded;
const all = new Promise((resolve) => (loaded = resolve));
test(${JSON.stringify(`loads ${of.join(", ")}`)}, () => all);
try {
${imports.join("\n")}
} finally {
  // A file that does not load must fail the process, and not leave it waiting.
  loaded();
}
`;
      writeFileSync(entry, text);
      return entry;
    });
}

function timing(files) {
  return `import { recordTimesAtExit } from ${JSON.stringify(new URL("test-times.mjs", import.meta.url).href)};
recordTimesAtExit(${JSON.stringify(timesFile)}, ${JSON.stringify(files)});`;
}

function fail(why) {
  console.error(why);
  process.exit(2);
}
