// `npm test`: reads the arguments, chooses test files, installs and builds what is missing, and runs the files.
import { spawnSync } from "node:child_process";
import { runCalmly } from "./runner/calm-run.mjs";
import { filesForChanges } from "./runner/changes.mjs";
import { printRecord, runRecorded } from "./runner/long-run.mjs";
import { groupsOf, TestProcesses } from "./runner/processes.mjs";
import { fail, root } from "./runner/repository.mjs";
import { filesOfTier, findTestFiles, isLong, quickGroups } from "./runner/test-files.mjs";
import { checkBudget, printTimes } from "./runner/times.mjs";
import { quick, tiers } from "./tiers.mjs";

const help = `npm test -- [WORD…] [OPTIONS]

Installs and builds what is missing, and runs the tier quick. A word, --short, --long, --name or --changed chooses among all tiers
instead.

  WORD…               only files whose path contains one of the words, such as kernel/ or codec/reader
  --changed [COMMIT]  the short tests of the rooms that have uncommitted changes, or changes since this commit. With --long, their
                      long tests
  --tier NAME         the files of this tier
  --skip-tier NAMES   not the files of these tiers, such as ci or quick,core
  --short, --long     only the short files, or only those called *.long.test.ts
  --name TEXT         only tests whose title contains the text, in any case. Alone, it searches the short files
  --verbose           print each test and its output, as for a single file or with --name
  --times             print the processor time and wall time of each test process, and the budget of the tier quick
  --list              print the chosen files, and run nothing
  --inspect-brk       run one file in a process that waits for a debugger
  --help              this text

The tiers, of which ci and long include all those above them:

${[quick, ...tiers].map(({ name, about }) => `  ${name.padEnd(7)}${about}`).join("\n")}

--tier long records which files have passed for the present tree. After an interruption or a failure, the same command runs only
the others.

  --again             also run the chosen files that have passed
  --report            print the table of the record, and run nothing

Other options are passed to Node. MACEKEN_SEED=7 gives random tests another seed, and MACEKEN_EFFORT=20 makes them look longer.`;

const { words, nodeOptions, given } = readArguments(process.argv.slice(2));
if (given.help) {
  console.log(help);
  process.exit(0);
}
const isDebugged = nodeOptions.some((option) => option.startsWith("--inspect"));
// A file of which only some tests run has not passed.
const isPartial = given.name !== undefined || isDebugged || nodeOptions.some((option) => option.startsWith("--test-"));
const isRecorded = given.tier === "long" && !isPartial;
if ((given.again || given.report) && !isRecorded)
  fail("--again and --report need --tier long, and no option that runs only some tests of a file");

const all = findTestFiles();
const isChosenByHand = words.length > 0 || ["short", "long", "name", "changed"].some((option) => option in given);
const tier = given.tier ?? (isChosenByHand ? "long" : "quick");
const skippedTiers = given["skip-tier"]?.split(",") ?? [];
const matching = matchingFiles();
const files = inTier(matching, tier, skippedTiers);
if (files.length === 0) fail(`no test file matches ${process.argv.slice(2).join(" ")}`);
if (isDebugged && files.length > 1) fail(`a debugger takes one file, and these match:\n${files.join("\n")}`);

if (given.list) {
  console.log(files.join("\n"));
  // A list stays a plain list of files.
  reportLeftOut(console.error);
} else if (given.report) process.exitCode = printRecord(files, nodeOptions);
else {
  setUp();
  process.exitCode = isRecorded ? await runRecorded(files, nodeOptions, given.again === true) : await run();
}

function readArguments(args) {
  const read = { words: [], nodeOptions: [], given: {} };
  for (let arg = args.shift(); arg !== undefined; arg = args.shift()) {
    const [, option, value] = /^--(name|tier|skip-tier|changed)(?:=(.*))?$/s.exec(arg) ?? [];
    if (option === "changed") read.given.changed = value ?? (/^[^-]/.test(args[0] ?? "") ? args.shift() : "HEAD");
    else if (option !== undefined) read.given[option] = value ?? args.shift() ?? fail(`--${option} takes a value`);
    else if (/^--(?:short|long|times|verbose|list|again|report|help)$/.test(arg)) read.given[arg.slice(2)] = true;
    else (arg.startsWith("-") ? read.nodeOptions : read.words).push(arg);
  }
  return read;
}

function setUp() {
  const { status } = spawnSync(process.execPath, ["scripts/set-up.mjs"], { cwd: root, stdio: "inherit" });
  if (status !== 0) process.exit(status ?? 1);
}

/** The files that the arguments choose, whatever their tier. */
function matchingFiles() {
  const isLongWanted = given.long || given.tier !== undefined;
  const candidates = given.changed === undefined ? all : filesForChanges(given.changed, all, isLongWanted);
  const isOnlyNamed = given.name !== undefined && words.length === 0 && !isLongWanted;
  return candidates
    .filter((file) => words.length === 0 || words.some((word) => file.includes(word)))
    .filter((file) => (isLong(file) ? !given.short && !isOnlyNamed : !given.long));
}

function inTier(candidates, name, skipped) {
  try {
    const included = filesOfTier(name, all);
    const excluded = skipped.flatMap((each) => filesOfTier(each, all));
    return candidates.filter((file) => included.includes(file) && !excluded.includes(file));
  } catch (error) {
    return fail(error.message);
  }
}

/** Returns the exit code. */
async function run() {
  const processes = new TestProcesses(nodeOptions, given.name);
  if (isDebugged) return processes.debug(files[0]);
  const isQuickTier = tier === "quick" && !isChosenByHand && skippedTiers.length === 0;
  const groups = isQuickTier ? quickGroups : groupsOf(files).map((some) => ({ title: titleOf(some), files: some }));
  // Somebody who works on one file or one test wants to see its titles and its output.
  const isDetailed = isPartial || files.length === 1 || given.verbose;
  const { status, counts } = isDetailed
    ? { status: processes.runAll(groups.map((group) => group.files)) }
    : await runCalmly(processes, groups);
  if (given.times) printTimes(processes.times());
  reportLeftOut(console.log);
  const isAcceptable = !isQuickTier || checkBudget(processes.times(), quick.budgetSeconds, given.times === true);
  if (counts !== undefined) console.log(`\n${counts}`);
  return status === 0 && !isAcceptable ? 1 : status;
}

function titleOf([first, ...others]) {
  return others.length === 0 ? first : `${first} and ${others.length} more`;
}

/** Prints commands that together run each matching file of the larger tiers once. */
function reportLeftOut(print) {
  const done = [tier];
  const lines = [];
  for (const { name } of tiers.slice(tiers.findIndex((each) => each.name === tier) + 1)) {
    // From ci on, a tier includes all smaller ones.
    const skipped = done.includes("ci") ? ["ci"] : [...done];
    done.push(name);
    const { length } = inTier(matching, name, skipped);
    if (length > 0) lines.push(`${`${length} files`.padStart(11)}  npm test -- --tier ${name} --skip-tier ${skipped}`);
  }
  if (lines.length > 0) print(`\nThese commands run the files that were left out:\n${lines.join("\n")}`);
  if (!isChosenByHand && tier === "quick") print("To test the rooms that you have edited: npm test -- --changed");
}
