/** `maceken upgrade --dry-run`: shows how another version of an app would change a node's data, without changing them. */
import { resolve } from "node:path";
import { visibleLine } from "../../base/visible-text.ts";
import { isContentName, shortTypeName } from "../../codec/value-codec.ts";
import type { ClassChange } from "../../heap/loading/outdated-objects.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { inPart, type NodeLogs } from "../command/each-part.ts";
import { withNode } from "../command/log-option.ts";
import { exitCode, exitCodeOf } from "../command/exit-codes.ts";
import { invalidKinds } from "../../keys/life/service-check.ts";
import { loadApp } from "../command/load-app.ts";
import { countText, errorAsJson, print, printError, printReport } from "../command/output.ts";
import { ProgressLine } from "../command/progress-line.ts";
import { usage } from "../command/parse.ts";
import { formatPaths } from "../../observe/format/format-names.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import { readBesideNode } from "../command/beside-node.ts";
import type { PendingReport } from "../../observe/state/pending.ts";
import { formatSuspendedFate, type ResumeEntry } from "../../executor/start/suspended-fates.ts";
import type { ClassOfChanged, ServiceChanges } from "./upgrade-changes.ts";
import { mapParts } from "../data/parts-files.ts";
import { formatHeldList, type HeldList } from "./held-lists.ts";
import { duplicateRows, listWaitRows } from "./list-report.ts";
import { mergeTrials } from "./merge-trials.ts";
import { refusedByKind, removedMessageWarning } from "./messages-of-peers.ts";
import type { UpgradeTrial } from "./try-upgrade.ts";
import { delay } from "../../base/timers-node.ts";
import type { UpgradeWarning } from "../../executor/start/upgrade-facts.ts";

const maxShownFailures = 10;

export const command: CommandSpec = {
  name: "upgrade",
  summary: "try a new version of an app on a copy of a node's data",
  description: [
    "Loads the data into memory, runs the first turn of APP on them, and reports what would change and whether APP would start.",
    "Nothing is written, and the node can keep running. The upgrade itself happens when `maceken run` starts APP on DIR.",
    "",
    "`changes` counts, by class, the objects that this turn would change, for instance in `upgraded`, and shows the first few values.",
    "`lists` names the lists that would be rebuilt or compared in the background after the start, and why,",
    `and the suspended calls that hold a rebuilt or removed list. If a unique list would have duplicates, the exit code is ${exitCode.appFailed}.`,
    "`who waits` says for each rebuilt list whose requests would wait, for how many keys, and how to avoid that.",
    "`classes` also counts objects that were removed from the state after the last snapshot.",
    "`warnings` names likely problems that do not prevent the start, such as a renamed parameter. Use --strict in scripts.",
    "`gone awaits` names where a call of the running code could not go on, whether or not one waits there now.",
    "`schedules` names the periodic timers whose schedule has changed, in the code and in the data.",
    "Every sleeping key is woken on the copy, one at a time. `sleeping` names the keys that could not wake; if there are any,",
    `the exit code is ${exitCode.appFailed}.`,
    "",
    "With --take-back-from, APP may be older than the data: this shows what `maceken run` would do with that option.",
    "The report names the changes that `upgraded` has made, if the log still has the turn of that upgrade.",
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory" },
    { name: "APP", help: "the module with the new version of the app" },
  ],
  options: {
    "dry-run": { type: "boolean", help: "required: this command never changes the data" },
    "take-back-from": { type: "number", value: "VERSION", help: "try an older app on data of this newer version" },
    "repeat-upgrade": { type: "string", value: "TIME", help: "let upgraded() run again after a take-back, as in run" },
    "accept-loss": { type: "string", value: "WORDS", help: "accept the loss that a refusal has listed, as in run" },
    strict: { type: "boolean", help: `exit code ${exitCode.appFailed} also if there are warnings` },
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken upgrade --dry-run ./bank-data bank.ts",
  run: (input) => withNode(input, (node) => run(input, node)),
};

async function run(input: CommandInput, node: NodeLogs): Promise<number> {
  if (input.flags["dry-run"] !== true)
    throw usage(command, "add --dry-run to try the new version; to upgrade, start it with `maceken run`");
  const directory = node.whole === undefined ? node.parts[0]!.place : input.arguments["DIR"]!;
  const { tryUpgrade } = await import("./try-upgrade.ts");
  const { loaded: app, warnings: ofCode } = await withCodeWarnings(() => loadApp(input.arguments["APP"]!));
  await (await import("../../node/running/retired-modules.ts")).loadRetired(app);
  const progress = new ProgressLine();
  const parts = await mapParts(node, async (path, index) => {
    const part = node.whole && { node: node.whole.name, index: index!, count: node.parts.length };
    const where = index === undefined ? "" : `part ${index}: `;
    const onProgress = (tried: number, keys: number): void =>
      progress.show(() => `${where}${tried.toLocaleString("en")} of ${countText(keys, "sleeping key")} tried`);
    const takesBack = input.numbers["take-back-from"];
    const { "repeat-upgrade": repeatUpgrade, "accept-loss": acceptLoss } = input.values;
    const options = { takesBack, repeatUpgrade, acceptLoss, part, onProgress };
    const own = await readBesideNode(path, (disk) => tryUpgrade(path, app, options, disk)).finally(progress.clear);
    return { ...own, error: inPart(index, own.error) };
  });
  // The node would start only if every part would.
  const tried = parts.length === 1 ? parts[0]! : mergeTrials(parts[0]!, ...parts.slice(1));
  const changedLists = ({ heldLists }: UpgradeTrial): HeldList[] =>
    heldLists.filter(({ list, isRemoved }) => isRemoved || tried.rebuiltLists.some(({ name }) => name === list));
  const refused = refusedByKind(tried.refused, app);
  const ofPeers = refused.map(removedMessageWarning);
  const ofKinds =
    tried.error === null ? invalidKinds(app).map((each) => ({ kind: "invalid-kind" as const, ...each })) : [];
  const warnings = [...tried.warnings, ...resumeWarnings(tried.resume), ...ofPeers, ...ofCode, ...ofKinds];
  const trial = { ...tried, warnings };
  const { error } = trial;
  if (input.flags["json"] === true) {
    const asJson = (one: UpgradeTrial): object => ({
      starts: one.error === null,
      ...one,
      heldLists: changedLists(one),
      error: one.error && errorAsJson(one.error),
    });
    const shown = node.log === undefined ? resolve(directory) : directory;
    await printReport({ directory: shown, ...asJson(trial), ...(node.whole && { parts: parts.map(asJson) }) });
  } else {
    await print(formatTrial({ ...trial, refused, heldLists: changedLists(trial) }, directory, parts.length));
    if (error !== null) printError(error, false);
  }
  if (error !== null) return exitCodeOf(error);
  if ((trial.sleeping?.failed ?? 0) > 0 || trial.duplicates.length > 0) return exitCode.appFailed;
  return input.flags["strict"] === true && trial.warnings.length > 0 ? exitCode.appFailed : exitCode.ok;
}

function formatTrial(trial: UpgradeTrial, directory: string, partCount: number): string {
  const { node, turn, fromVersion, toVersion, objects, services, changedBefore, recordBytes, peers, error } = trial;
  const isRollback = fromVersion > toVersion;
  const versions =
    fromVersion === toVersion ? `version ${toVersion}, as the data` : `version ${fromVersion} -> ${toVersion}`;
  const extent = partCount === 1 ? `turn ${turn}` : `${partCount} parts`;
  const lines = [`${node} in ${directory}: ${versions}, ${extent}, ${objects.toLocaleString("en")} objects`];
  const section = (title: string, rows: readonly string[]): void => {
    for (const [i, row] of rows.entries()) lines.push(`  ${(i === 0 ? title : "").padEnd(14)}${row}`);
  };
  section("services", [
    ...services.born.map((name) => `+ ${name}  born`),
    ...services.removed.map((name) => `- ${name}  ${isRollback ? "lost: only the newer version has it" : "removed"}`),
    ...services.upgraded.map((name) => `  ${name}  upgraded(${fromVersion}), if it has one`),
  ]);
  section("classes", trial.classes.flatMap(classRows));
  section("changes", changedObjectRows(trial.changedObjects ?? []));
  const listRows = (how: string, lists: UpgradeTrial["comparedLists"] = []): string[] =>
    lists.map(({ name, keys, reason }) => `${name}  ${how} ${countText(keys, "key")}, because ${reason}`);
  section("lists", [
    ...listRows("rebuilt from", trial.rebuiltLists),
    ...listRows("compared with", trial.comparedLists),
    ...trial.duplicates.flatMap(duplicateRows),
    ...trial.heldLists.map(formatHeldList),
  ]);
  section("who waits", [...pauseRows(trial), ...listWaitRows(trial)]);
  if (isRollback) {
    const unknown = `what the upgrade to version ${fromVersion} changed; the log does not have that turn any more`;
    section("stays as is", changedBefore?.flatMap(changeRows) ?? [unknown]);
    section("later", [
      `when a newer version is deployed again, upgraded(${toVersion}) runs a second time`,
      "a start that would repeat its steps needs --repeat-upgrade",
    ]);
  }
  section("sleeping", sleepingRows(trial));
  section("waiting", waitingRows(trial.waiting));
  section("dead letters", trial.deadLetters);
  section("suspended", trial.suspended.map(formatSuspendedFate));
  section("gone awaits", trial.goneAwaits);
  section("schedules", [
    ...trial.changedSchedules,
    ...trial.changedTimers.map(
      ({ target, example, count }) => `${target}  ${countText(count, "timer")}, such as ${example}`,
    ),
  ]);
  const hasOtherData = fromVersion !== toVersion || trial.classes.length > 0;
  if (
    error === null &&
    trial.suspended.some((each) => each.becomes !== "unchanged" || each.hasOtherHelpers || hasOtherData)
  )
    section("next", [
      "these calls go on in changed code; `maceken check APP --deployed REV` tries whether they end well",
    ]);
  section(
    "resume",
    trial.resume.flatMap((each) =>
      each.count > 0 ? [] : [`"${each.entry}" of ${each.class} matches no suspended call`],
    ),
  );
  section(
    "refused",
    trial.refused.map(
      ({ what, count, from }) =>
        `${what}, sent lately by ${shortList(from)} (${count === 1 ? "once" : `${count} times`})`,
    ),
  );
  section(
    "log",
    trial.notes
      .filter(({ code, message }) => code === undefined && !isAlreadyReported(message, trial))
      .map(({ level, message }) => `${level}: ${message}`),
  );
  if (error === null) {
    section(
      "messages",
      trial.messages.map(({ to, count }) => `${count} to ${to}`),
    );
    if (fromVersion < toVersion) section("way back", rollbackRows(trial));
    const where = partCount === 1 ? `turn ${turn + 1}` : "all parts together";
    section("to write", [recordBytes === 0 ? "nothing is written" : `${readableBytes(recordBytes)} in ${where}`]);
  }
  section(
    "warnings",
    trial.warnings.flatMap(({ message, remedy }) => [`! ${message}`, `  ${remedy}`]),
  );
  const warned =
    trial.warnings.length === 0
      ? ""
      : ` There ${trial.warnings.length === 1 ? "is" : "are"} ${countText(trial.warnings.length, "warning")}.`;
  const failed = trial.sleeping?.failed ?? 0;
  const unwoken = failed === 0 ? "" : `, but ${countText(failed, "sleeping key")} could not wake`;
  const duplicates = trial.duplicates.length === 0 ? "" : " A unique list would have duplicates.";
  const starts = `It would start${isRollback ? ` with --take-back-from ${trial.fromVersion}` : ""}${unwoken}.${duplicates}${warned}`;
  lines.push(error === null ? `${starts} Nothing was changed.` : "It would be refused. Nothing was changed.");
  if (error === null && peers.length > 0)
    lines.push(
      `Not checked: messages on their way from ${shortList(peers)}. Those for a service or method that this version lacks will fail; if nobody waits for the answer, they become dead letters.`,
    );
  return `${[...lines, ...secondRunWarning(trial)].map((line) => visibleLine(formatPaths(line))).join("\n")}\n`;
}

/** This warning is printed last, where nobody overlooks it. */
function secondRunWarning(trial: UpgradeTrial): string[] {
  const { repeatedVersion, fromVersion, changed, error } = trial;
  const upgradedBefore = repeatedVersion ?? (changed?.length === 0 ? undefined : trial.upgradedBefore);
  if (upgradedBefore === undefined || error !== null) return [];
  return [
    "",
    `WARNING: upgraded(${fromVersion}) RUNS A SECOND TIME. These data had version ${upgradedBefore} and were taken back, which undid none of its changes.`,
    ...(changed ?? []).flatMap(changeRows).map((row) => `  ${row}`),
    "If a value is converted or added twice here, or a timer, effect or message is started again, make `upgraded` skip what it has done before.",
  ];
}

const shortList = (names: readonly string[]): string =>
  `${names.slice(0, 5).join(", ")}${names.length > 5 ? ", …" : ""}`;

function classRows({
  name,
  storedName,
  objects,
  added,
  uninitialised,
  dropped,
  left,
  unset,
  renamed = {},
}: ClassChange): string[] {
  const head = `${shortClass(name)}  ${countText(objects, "object")}`;
  return [
    name === storedName ? head : `${head}, stored as ${storedName}, now ${name}`,
    ...Object.entries(renamed).map(([from, to]) =>
      to === null ? `  - ${from}  deleted` : `  > ${from}  renamed to ${to}`,
    ),
    ...added
      .filter((field) => !unset.includes(field))
      .map((field) => `  + ${field}${uninitialised.includes(field) ? "  undefined: it has no initialiser" : ""}`),
    ...unset.map(
      (field) =>
        `  ! ${field}  undefined: only a constructor sets it. Write \`${field} = …\` in the class, or set it in upgraded()`,
    ),
    ...dropped.map((field) => `  - ${field}  its values are lost`),
    ...left.map((field) => `  ~ ${field}  no longer declared, still stored unless upgraded() deletes it`),
  ];
}

const maxClasses = 10;

function changedObjectRows(classes: readonly ClassOfChanged[]): string[] {
  const rows = classes
    .slice(0, maxClasses)
    .flatMap(({ class: name, objects, first }) => [
      `${name}  ${countText(objects, "object")}`,
      ...first.map(({ text }) => `  ${text}`),
    ]);
  const more = classes.length - maxClasses;
  return more > 0 ? [...rows, `and objects of ${more} more ${more === 1 ? "class" : "classes"}: see --json`] : rows;
}

function changeRows({ service, values, isPart, first }: ServiceChanges): string[] {
  const count = `${isPart ? "at least " : ""}${countText(values, "value")}`;
  return [`${service}  ${count}`, ...first.map((line) => `  ${line}`), ...(values > first.length ? ["  …"] : [])];
}

function pauseRows({ pauseMs }: UpgradeTrial): string[] {
  if (pauseMs === undefined) return [];
  return [
    `all requests wait for the first turn, which has taken ${(pauseMs / 1000).toFixed(1)} s here`,
    "It grows with the objects in memory that the upgrade changes. For keys, `awakeMemoryBytes` or --awake-memory limits those.",
  ];
}

function sleepingRows({ sleeping }: UpgradeTrial): string[] {
  if (sleeping === undefined) return [];
  const { keys, due, failed, failures } = sleeping;
  const shown = failures.slice(0, maxShownFailures);
  return [
    `${countText(keys, "key")} tried${due === 0 ? "" : `; ${due.toLocaleString("en")} would be woken in the background`}`,
    ...shown.map(({ message }) => `! ${message}`),
    ...(failed > shown.length ? [`! and ${(failed - shown.length).toLocaleString("en")} more`] : []),
  ];
}

function waitingRows({ timers, waiting, toItself, deferred, effects, suspended }: PendingReport): string[] {
  const counts: [number, string][] = [
    [timers.count, "timer"],
    [suspended?.count ?? 0, "suspended call"],
    [waiting.count, "callback"],
    [toItself.count + deferred.count, "message"],
    [effects.count, "effect"],
  ];
  const some = counts.filter(([count]) => count > 0).map(([count, one]) => countText(count, one));
  return some.length === 0 ? [] : [some.join(", ")];
}

/** Predicts whether a rollback with `--take-back-from` would work. The older code is not available to be tried. */
function rollbackRows({ fromVersion, services, classes, changed = [] }: UpgradeTrial): string[] {
  const needed = classes.flatMap(({ name, dropped, left, renamed = {} }) =>
    [...dropped, ...left, ...Object.keys(renamed)].map((field) => `${shortClass(name)}.${field}`),
  );
  return [
    needed.length === 0
      ? `version ${fromVersion} can start with --take-back-from, unless the new version stores a class, method or await that version ${fromVersion} lacks`
      : `version ${fromVersion} needs ${shortList(needed)}, so --take-back-from is refused as soon as a stored object lacks such a field`,
    ...services.born.map((name) => `a rollback would delete the service ${name}`),
    ...changed.map(({ service, first }) => `a rollback would not undo the changes to ${service}, such as ${first[0]}`),
  ];
}

/** Returns `Account` for `shop/bank#Account`. */
function shortClass(name: string): string {
  return isContentName(name) ? shortTypeName(name) : name.slice(name.lastIndexOf("#") + 1);
}

/** Whether the rows above already contain the information in this note. */
function isAlreadyReported(message: string, { classes, fromVersion, toVersion }: UpgradeTrial): boolean {
  return (
    message === `upgraded from version ${fromVersion} to ${toVersion}` ||
    message === `taken back from version ${fromVersion} to ${toVersion}` ||
    message.startsWith("the upgrade wakes up to ") ||
    /^the list \S+ is (rebuilt from|compared with) /.test(message) ||
    (/, waiting at its await \d+, goes on in /.test(message) && !message.includes("`resume`")) ||
    /^the service \S+ of version \d+ is deleted$/.test(message) ||
    classes.some(({ name }) => message.startsWith(`${name}: `) || message.startsWith(`${name}.`))
  );
}

/** Collects what compiled modules warn of while they load (compile/text/warnings.ts). These warnings are not printed. */
async function withCodeWarnings<T>(load: () => Promise<T>): Promise<{ loaded: T; warnings: UpgradeWarning[] }> {
  const warnings: UpgradeWarning[] = [];
  const { emitWarning } = process;
  process.emitWarning = (text: string | Error, ...others: unknown[]): void => {
    if (others[0] === "MaceKenWarning") warnings.push(asUpgradeWarning(String(text)));
    else Reflect.apply(emitWarning, process, [text, ...others]);
  };
  try {
    const loaded = await load();
    // Some warnings are decided when all modules have loaded.
    await delay(0);
    return { loaded, warnings };
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** Where a warning has several sentences, those after the first are the remedy. */
function asUpgradeWarning(text: string): UpgradeWarning {
  const [, message = text, remedy = "Change that line"] = /^((?:[^`]|`[^`]*`)*?)\. ([A-Z].*)$/s.exec(text) ?? [];
  return { kind: "code", message, remedy: `${remedy}.` };
}

/** For the entries that cannot continue a suspended call. An entry whose calls have simply ended is no reason for a warning. */
function resumeWarnings(entries: readonly ResumeEntry[]): UpgradeWarning[] {
  return entries.flatMap(({ class: name, entry, method, hasMethod, count, others }) => {
    const warning = (problem: string, remedy: string): UpgradeWarning[] => [
      { kind: "resume-entry", message: `the entry "${entry}" of ${name}.resume ${problem}`, remedy },
    ];
    if (!hasMethod) return warning(`names ${method}, which is no method`, "Name a method of the class.");
    if (!/[#@]\d+$/.test(entry)) return warning("names no await", `Write "${entry}#1" for the first one.`);
    if (count > 0 || others.length === 0) return [];
    return warning(
      "matches no suspended call",
      `Calls of that function match ${others.map((each) => `"${each}"`).join(", ")}. If the entry is for other calls, which have finished, delete it.`,
    );
  });
}
