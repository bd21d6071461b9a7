/**
 * `maceken restore`: creates a new data directory from a backup or an archive. The node continues from there as a new
 * incarnation: its data get a new ID, by which peers notice the restore. The exception is a node that only moves, or gets
 * more parts (move.ts). Everything is read and checked before any data are written. An empty target is marked first
 * (early-mark.ts) and the manifest is written last, so an interrupted restore is never mistaken for the directory of a node.
 */
import { dirname, resolve } from "node:path";
import { installRuntime } from "../../async/install.ts";
import { MaceKenError } from "../../base/error.ts";
import { validatePartCount } from "../../base/part.ts";
import { ensureDirectory, writeManifest, readManifest } from "../../log/disk/data-directory.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { withLogErrors } from "../../log/disk/log-error.ts";
import { newIncarnation } from "../../node/process/random-name.ts";
import { readParts } from "../../node/discovery/parts-directory.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { partsAt } from "../command/each-part.ts";
import { print, printJson } from "../command/output.ts";
import { locationWords, logOption } from "../command/log-option.ts";
import { requireDirectory } from "../../observe/log/read-directory.ts";
import { numberIn, usage } from "../command/parse.ts";
import { skipDamagedOption } from "./losses.ts";
import { lockAll } from "./parts-files.ts";
import { planCopies, shouldPauseEffects } from "./restore-plan.ts";
import {
  formatOpenCalls,
  formatPausedEffects,
  formatRestored,
  type Restored,
  type RestoreSource,
} from "./restore-report.ts";
import { RestoreTarget, temporaryDirectory } from "./restore-target.ts";
import { withEarlyMark } from "./early-mark.ts";

export const command: CommandSpec = {
  name: "restore",
  summary: "create a data directory from a backup or an archive",
  description: [
    "BACKUP comes from `maceken backup`, or is the data directory of a node that is not running, or an archive: a directory or",
    "s3://BUCKET/PREFIX. All of BACKUP is checked before any data are written.",
    "DIR must be empty or not exist. With --keep-old or --log it may contain this node's data, if the node is not running.",
    "If the command is killed, repeat it. Until then no node starts in DIR, unless its old data are still untouched.",
    "",
    "Everything that the node did after the restored state is lost. Its peers notice this at the next contact: calls between",
    "them and the node that have no answer yet go on if both nodes still have them, and otherwise fail with MK_PEER_LOST.",
    "Never start the old directory again: peers refuse it from then on.",
    "An effect may have run after the restored state, so all effects wait for `maceken effects resume DIR --all`.",
    "",
    "All parts of a node are restored together, to one point in time. --parts can raise the number of parts, but never lower it.",
    "",
    "To move a node to another directory or database, name its old data with --retire. No node starts on them afterwards.",
    "Moving a node, or raising its number of parts, does not count as a restore if the node was stopped cleanly, BACKUP was made",
    "after that, and the node has not run since. It keeps its data id, its effects run, and its peers see only a delay. The command checks",
    "this against the old data, which --retire names or, for more parts, DIR may contain. With --retire, a restore is refused.",
    "The output says whether the node keeps its data id, also with --dry-run (`keepsIncarnation` with --json).",
    "",
    "After a database was restored to an earlier time, give only --log, without BACKUP and DIR. All nodes in that database then",
    "count as restored, and can start from the older data.",
    "",
    "If a snapshot in an archive is damaged, the command uses an earlier one, and says so (`skipped` with --json).",
    "--skip-damaged gives up damaged sleeping keys and long answers. From an archive, it also gives up the turns that damage has",
    "cut off. It needs free space for one more copy of the state.",
    "If the archive has later turns that cannot be restored, the command says so (`stranded` with --json), and ends with 0.",
    "",
    "If several nodes have used one name in an archive, the command takes the one that began last, and warns (`warnings` with",
    "--json). If they ran at the same time, it refuses. In both cases, --data-id chooses one.",
    "",
    "Restoring from an archive needs free space for twice the state, beside the new directory.",
    "Times are those of the node's own clock. If its machine's clock was ever wrong, they can be minutes off, even after the",
    "clock was corrected. In that case, look the turn up with `maceken log`, and pass its number to --at.",
  ].join("\n"),
  arguments: [
    { name: "BACKUP", optional: true, help: "the backup or archive" },
    { name: "DIR", optional: true, help: "the data directory to create" },
  ],
  options: {
    at: {
      type: "string",
      value: "TURN|TIME",
      help: "from an archive: the state after this turn, or at this time (local without a zone); default the last turn",
    },
    name: { type: "string", value: "NAME", help: "the node, if the archive has several" },
    "data-id": {
      type: "string",
      value: "ID",
      help: "from an archive: use only the turns with this data id, as `maceken archive` lists it",
    },
    parts: {
      type: "string",
      value: "COUNT",
      help: "divide a keyed node into 2, 4, 8, 16, 32 or 64 parts; default as many as it has",
    },
    "keep-old": {
      type: "string",
      value: "PATH",
      help: "replace the node's data in DIR, after saving them as this backup; with --log, default NAME-old-TIME",
    },
    retire: {
      type: "string",
      value: "DIR|URL",
      help: "move the node without losing calls: where its old data are; they are marked as a backup",
    },
    "skip-damaged": skipDamagedOption,
    "run-effects": { type: "boolean", help: "do not pause the effects, although some may then run a second time" },
    "pause-effects": { type: "boolean", help: "pause the effects even if the node only gets more parts" },
    "dry-run": {
      type: "boolean",
      help: "only say what would be lost, what peers would notice, and whether DIR would be refused",
    },
    log: logOption,
    json: { type: "boolean", help: "print JSON" },
  },
  example: "maceken restore /backups/bank-monday ./bank-data",
  run,
};

async function run(input: CommandInput): Promise<void> {
  const { BACKUP: backup, DIR: directory } = input.arguments;
  const { log, parts } = input.values;
  const isDry = input.flags["dry-run"] === true;
  if (input.values["keep-old"] !== undefined && directory === undefined)
    throw usage(command, "--keep-old needs BACKUP and DIR");
  const count = parts === undefined ? undefined : validatePartCount(numberIn(parts) || parts, "--parts");
  if (count !== undefined && backup === undefined) throw usage(command, "--parts needs BACKUP");
  if (input.values["retire"] !== undefined && directory === undefined)
    throw usage(command, "--retire needs BACKUP and DIR");
  if (input.flags["skip-damaged"] === true && backup === undefined) throw usage(command, "--skip-damaged needs BACKUP");
  if (input.flags["run-effects"] === true && input.flags["pause-effects"] === true)
    throw usage(command, "give either --run-effects or --pause-effects, not both");
  installRuntime();
  if (backup === undefined && log !== undefined && !isDry) return runRenewal(log, input);
  if (backup === undefined || (directory === undefined && !isDry))
    throw usage(command, `${backup === undefined ? "BACKUP" : "DIR"} is missing`);
  const restoreAll = (): Promise<void> => restoreFrom(input, backup, count);
  return isDry ? restoreAll() : withEarlyMark(input, restoreAll);
}

async function restoreFrom(input: CommandInput, backup: string, count: number | undefined): Promise<void> {
  const parts =
    input.values["at"] === undefined && !backup.includes("://") ? await partsAt(backup, undefined) : undefined;
  const { isArchive, withArchived } = await import("./archived-moment.ts");
  if (parts !== undefined || !(await isArchive(backup, input))) {
    for (const option of ["name", "data-id"])
      if (input.values[option] !== undefined)
        throw usage(command, `--${option} is for archives: a backup has one node`);
    const sources = (parts?.places ?? [backup]).map((each) => ({ directory: each }));
    return restore(input, sources, count);
  }
  return withArchived(command, input, backup, (moments, skipped) => {
    const sources = moments.map((archived) => ({ directory: archived.directory, archived }));
    return restore(input, sources, count, skipped);
  });
}

async function runRenewal(log: string, input: CommandInput): Promise<void> {
  const pausesEffects = shouldPauseEffects(input);
  const nodes = await renewAll(log, pausesEffects);
  const renewed = `${nodes.join(", ") || "no node"}: peers notice at the next contact that the data are older\n`;
  if (input.flags["json"] === true) await printJson({ nodes, ...(pausesEffects && { pausesEffects }) });
  else await print(pausesEffects ? `${renewed}${formatPausedEffects("NAME --log URL")}\n` : renewed);
}

/**
 * After a database was restored to an earlier time, all nodes whose logs it has continue as new incarnations. Otherwise
 * they would give numbers to messages that their peers have already seen, and these would be lost. Returns the names of
 * the nodes. Errors: MK_DIRECTORY_LOCKED if one of them runs, and those of a start.
 */
async function renewAll(log: string, pausesEffects: boolean): Promise<string[]> {
  const { ownedDatabase, StoppedNode } = await import("../../node/stopped-node.ts");
  const { findDatabase, nodesOf, OwnedLog } = await import("../../database/owned-log.ts");
  const names = await nodesOf(log);
  // All nodes must have stopped before the first log is changed. A node that starts in the meantime is refused.
  await using claims = new AsyncDisposableStack();
  const owned = [];
  for (const name of names) {
    const found = await findDatabase(log, name, 0);
    owned.push({ found, log: claims.adopt(await OwnedLog.open(found, () => {}, true), (each) => each.release()) });
  }
  for (const { found, log: each } of owned) {
    const { directory } = found;
    const { disk } = each;
    ensureDirectory(disk, directory);
    const manifest = readManifest(disk, directory);
    if (manifest === null || !manifest.born) continue;
    if (pausesEffects && manifest.backup === undefined)
      await new StoppedNode(ownedDatabase(found, each)).pauseAllEffects();
    const renewed = { ...manifest, restoredAs: newIncarnation() };
    withLogErrors(() => writeManifest(disk, directory, renewed));
    await each.store();
    await each.acceptLoss();
  }
  return names;
}

/** `found` has the log of each part. `count` is the number of parts that the node is to have. */
async function restore(
  input: CommandInput,
  found: readonly Omit<RestoreSource, "manifest">[],
  count = found.length,
  skipped: readonly string[] = [],
): Promise<void> {
  const sources = found.map(({ directory, archived }) => ({
    ...requireDirectory(new NodeDisk(), directory),
    archived,
  }));
  const { manifest } = sources[0]!;
  const target = input.arguments["DIR"] ?? (input.values["log"] === undefined ? undefined : manifest.name);
  if (input.values["log"] !== undefined && target !== manifest.name)
    throw usage(command, `this is a backup of ${manifest.name}: with --log, DIR must be that name`);
  if (target !== undefined && input.values["log"] === undefined) assertNotAPart(resolve(target));
  for (const flag of ["skip-damaged", "pause-effects"])
    if (input.flags[flag] === true && input.values["retire"] !== undefined && count === sources.length)
      throw usage(command, `--retire moves the data as they are, so it does not go with --${flag}`);
  // Nobody may write to the source while it is read.
  await using _ = await lockAll(sources.flatMap((each) => (each.manifest.backup === undefined ? each.directory : [])));
  const resolved = { ...input, arguments: target === undefined ? {} : { DIR: target } };
  const restoreSources = input.flags["skip-damaged"] === true ? restoreReadable : restoreLogs;
  const report = await restoreSources(resolved, sources, count);
  const restored: Restored = { ...report, ...(skipped.length > 0 && { skipped }) };
  if (input.flags["json"] === true) await printJson(restored);
  else await print(formatRestored(restored, target === undefined ? "DIR" : locationWords(resolved)));
}

/** Errors: MK_PARTS_DIFFER. */
function assertNotAPart(directory: string): void {
  const whole = readParts(dirname(directory));
  if (whole === undefined) return;
  throw new MaceKenError("MK_PARTS_DIFFER", `${directory} is within the directory of ${whole.name}, a node in parts`, {
    remedy: `All parts are restored together: name ${dirname(directory)}, with --keep-old PATH.`,
  });
}

async function restoreReadable(input: CommandInput, all: readonly RestoreSource[], count: number): Promise<Restored> {
  using copies = temporaryDirectory(input);
  const { salvage } = await import("./restore-salvage.ts");
  const { sources, lost } = await salvage(all, copies.path);
  return { ...(await restoreLogs(input, sources, count)), ...(lost.length > 0 && { lost }) };
}

/** Plans the restore and, unless this is a dry run, writes it to DIR. The `sources` are locked. */
async function restoreLogs(input: CommandInput, sources: readonly RestoreSource[], count: number): Promise<Restored> {
  const { name } = sources[0]!.manifest;
  const target = input.arguments["DIR"] === undefined ? undefined : RestoreTarget.of(input, name, count);
  const isCopy = count === sources.length && (count === 1 || input.values["retire"] !== undefined);
  const planRestore = isCopy ? planCopies : (await import("./restore-division.ts")).planDivision;
  const plan = await planRestore(input, sources, target, count);
  const writes = target !== undefined && input.flags["dry-run"] !== true;
  if (writes && input.flags["json"] !== true) await print(formatOpenCalls(name, plan.forPeers));
  const written = writes ? await plan.withLogs((logs) => target.write(logs, plan.move)) : undefined;
  const replaced = written === undefined ? await target?.check() : written.replaced;
  const turn = sum(plan.turns);
  const archiveEnds = sources.flatMap(({ archived }) => archived?.last ?? []);
  const stranded = sources.flatMap(({ archived }) => archived?.stranded ?? []);
  const warnings = sources.flatMap(({ archived }) => archived?.warning ?? []);
  return {
    name,
    turn,
    ...plan.time,
    ...(archiveEnds.length > 0 && {
      lostTurns: sum(archiveEnds.map((end) => end.turn)) - turn,
      until: new Date(Math.max(...archiveEnds.map(({ ms }) => ms))).toISOString(),
    }),
    ...(stranded.length > 0 && { stranded }),
    ...(warnings.length > 0 && { warnings }),
    ...(shouldPauseEffects(input, plan.move) && { pausesEffects: true }),
    ...plan.forPeers,
    ...(input.values["retire"] !== undefined && { retired: plan.move!.shown }),
    ...(written && {
      directory: written.directory,
      bytes: sum(written.parts.map(({ bytes }) => bytes)),
      incarnation: written.parts[0]!.incarnation,
    }),
    ...(replaced !== undefined && { replaced }),
    ...plan.describeParts?.(written?.parts ?? []),
  };
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((total, each) => total + each, 0);
}
