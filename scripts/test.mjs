// Runs the tests: test/**/*.test.ts without those that take long, which are called *.long.test.ts; or all whose path contains one of the words.
// Node 20's runner takes no patterns, so the files are listed here.
import { spawnSync } from "node:child_process";
import { mkdirSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, relative, sep } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";

const help = `npm test -- [WORD…] [OPTIONS]
npm run test:long -- [WORD…] [OPTIONS]

  WORD…          only files whose path contains one of the words, such as kernel/ or codec/reader; npm test then runs long ones too
  --short        no long ones, even if they match a word
  --name TEXT    only tests whose title contains the text; upper and lower case are alike
  --inspect-brk  run one file in a process that waits for a debugger
  --help         this text

Other options are passed to Node. MACEKEN_EFFORT=20 makes random and exhaustive tests look longer.`;

// A test that hangs fails, rather than the whole run. Far above what the files of one process take on a busy machine.
const timeoutMs = { short: 15 * 60_000, long: 90 * 60_000 };
// What still runs when all tests of a process have ended would keep it until then.
const lingerMs = 30_000;
// Two for each core: many tests wait for processes and timers.
const concurrency = availableParallelism() * 2;
const root = fileURLToPath(new URL("..", import.meta.url));
// Starting a process takes as long as most files, so some share one.
const filesInProcess = 8;
// Here files take long: fewer share a process, and these begin first, so that all processors are busy to the end.
const slow = ["faults", "cli", "examples", "pack", "library", "sim"];
const slowFilesInProcess = 3;
const isLong = (file) => file.endsWith(".long.test.ts");
// The first measures the memory of its own process.
const isAlone = (file) => file === "test/node/http-hostile.test.ts" || isLong(file);

const words = [];
const options = [];
let name;
let onlyLong = false;
let onlyShort = false;
const given = process.argv.slice(2);
for (let arg = given.shift(); arg !== undefined; arg = given.shift()) {
  if (arg === "--help") {
    console.log(help);
    process.exit(0);
  } else if (arg === "--name") name = given.shift() ?? fail("--name takes a part of a title");
  else if (arg.startsWith("--name=")) name = arg.slice("--name=".length);
  else if (arg === "--long") onlyLong = true;
  else if (arg === "--short") onlyShort = true;
  else (arg.startsWith("-") ? options : words).push(arg);
}

const files = readdirSync(join(root, "test"), { recursive: true, withFileTypes: true })
  .filter((entry) => entry.isFile() && entry.name.endsWith(".test.ts"))
  .map((entry) => relative(root, join(entry.parentPath, entry.name)).replaceAll(sep, "/"))
  .filter((file) => words.length === 0 || words.some((word) => file.includes(word)))
  .filter((file) => (isLong(file) ? onlyLong || (words.length > 0 && !onlyShort) : !onlyLong))
  .sort();
if (files.length === 0) fail(`no test file matches ${words.join(" ")}`);

// Processes are short, and all processors are busy: a garbage collector with threads of its own costs more than it brings.
const args = ["--import", "./scripts/register.mjs", "--enable-source-maps", "--single-threaded-gc", ...options];
if (options.some((option) => option.startsWith("--inspect"))) {
  if (files.length > 1) fail(`a debugger takes one file, and these match:\n${files.join("\n")}`);
} else
  args.push(
    "--test",
    `--test-concurrency=${concurrency}`,
    `--test-timeout=${timeoutMs[files.some(isLong) ? "long" : "short"]}`,
  );
if (name === undefined) args.push("--test-reporter=spec");
else {
  const pattern = name.replace(/[\\^$.*+?()[\]{}|/]/g, "\\$&");
  args.push(`--test-name-pattern=/${pattern}/i`, "--test-reporter=./scripts/matching-tests.mjs");
}
args.push("--test-reporter-destination=stdout");
const { status } = spawnSync(process.execPath, [...args, ...(files.length > 1 ? together(files) : files)], {
  stdio: ["ignore", "inherit", "inherit"],
  cwd: root,
});
process.exit(status ?? 1);

/** Files that import one or several, in place of those, and are named in the order in which they begin. */
function together(files) {
  const folder = join(root, "node_modules/.maceken-tests", String(process.pid));
  mkdirSync(folder, { recursive: true });
  process.on("exit", () => rmSync(folder, { recursive: true, force: true }));
  const rooms = new Map(slow.map((name) => [name, []]));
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

function fail(why) {
  console.error(why);
  process.exit(2);
}
