/**
 * `maceken restore`: creates a new data directory from a backup or an archive. The node continues from there as a new incarnation.
 * Everything is read and checked before anything is written. The manifest is written last, so an interrupted restore is
 * never mistaken for the directory of a node.
 */
import { resolve } from "node:path";
import type { Kernel } from "../../kernel/kernel.ts";
import { lockDirectory } from "../../log/disk/directory-lock-node.ts";
import { ensureDirectory, writeManifest, readManifest } from "../../log/disk/data-directory.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { damaged, withLogErrors } from "../../log/disk/log-error.ts";
import type { Manifest } from "../../log/disk/manifest.ts";
import { newIncarnation } from "../../node/process/random-name.ts";
import { readableBytes } from "../../observe/words/readable-bytes.ts";
import { identityName, openIdentity } from "../../transport/identity-node.ts";
import type { ArchivedMoment } from "./archived-moment.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson } from "../command/output.ts";
import { logOption } from "../command/log-option.ts";
import { demandDirectory, readDirectory } from "../../observe/log/read-directory.ts";
import { usage } from "../command/parse.ts";
import { tryTarget, writeTarget, type TargetReport } from "./restore-target.ts";

export const command: CommandSpec = {
  name: "restore",
  summary: "create a data directory from a backup or an archive",
  description: [
    "BACKUP comes from `maceken backup`, or is the data directory of a node that is not running, or an archive: a directory or",
    "s3://BUCKET/PREFIX. All of BACKUP is checked before anything is written.",
    "DIR must be empty or not exist. With --keep-old or --log it may have the data of this node, if no process runs it.",
    "Everything that the node did later is lost. Its peers notice this at the next contact: calls between them and the node",
    "that have no answer yet fail with MK_PEER_LOST. Never start the old directory again: peers refuse it from then on.",
    "After a database was restored to an earlier time, --log alone, without BACKUP and DIR, does the same for all nodes in it.",
  ].join("\n"),
  arguments: [
    { name: "BACKUP", optional: true, help: "the backup or archive" },
    { name: "DIR", optional: true, help: "the data directory to create" },
  ],
  options: {
    at: {
      type: "string",
      value: "TURN|TIME",
      help: 'from an archive: the state after this turn, or at this time, such as "2026-12-01 14:00"; default the last turn',
    },
    name: { type: "string", value: "NAME", help: "the node, if the archive has several" },
    "keep-old": {
      type: "string",
      value: "PATH",
      help: "replace the node's data in DIR, after saving them as this backup; with --log, default NAME-old-TIME",
    },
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

async function run(input: CommandInput): Promise<number> {
  const { BACKUP: backup, DIR: directory } = input.arguments;
  const { log } = input.values;
  const isDry = input.flags["dry-run"] === true;
  if (input.values["keep-old"] !== undefined && directory === undefined)
    throw usage(command, "--keep-old needs BACKUP and DIR");
  if (backup === undefined && log !== undefined && !isDry) return renewed(log, input.flags["json"] === true);
  if (backup === undefined || (directory === undefined && !isDry))
    throw usage(command, `${backup === undefined ? "BACKUP" : "DIR"} is missing`);
  const { isArchive, withArchived } = await import("./archived-moment.ts");
  if (!(await isArchive(backup, input))) {
    if (input.values["name"] !== undefined) throw usage(command, "--name is for archives: a backup has one node");
    return restore(input, { directory: backup });
  }
  const { installRuntime } = await import("../../async/install.ts");
  installRuntime();
  const beside = isDry || log !== undefined ? undefined : resolve(directory!);
  return withArchived(command, input, backup, beside, (archived) =>
    restore(input, { directory: archived.directory, archived }),
  );
}

interface Source {
  readonly directory: string;
  readonly archived?: ArchivedMoment;
}

async function renewed(log: string, json: boolean): Promise<number> {
  const nodes = await renewAll(log);
  if (json) await printJson({ nodes });
  else await print(`${nodes.join(", ") || "no node"}: peers notice at the next contact that the data are older\n`);
  return exitCode.ok;
}

/**
 * After a database was restored to an earlier time, all nodes whose logs it has continue as new incarnations. Otherwise
 * they would give numbers to messages that their peers have already seen, and these would be lost. Returns the names of
 * the nodes. Errors: MK_DIRECTORY_LOCKED if one of them runs, and those of a start.
 */
async function renewAll(log: string): Promise<string[]> {
  const { findDatabase, nodesOf, OwnedLog } = await import("../../database/owned-log.ts");
  const names = await nodesOf(log);
  // All must have stopped before the first is changed. Whoever starts one meanwhile is refused.
  const owned = [];
  try {
    for (const name of names) {
      const found = await findDatabase(log, name, 0);
      owned.push({ directory: found.directory, log: await OwnedLog.open(found, () => {}, true) });
    }
    for (const { directory, log: each } of owned) {
      const { disk } = each;
      ensureDirectory(disk, directory);
      const manifest = readManifest(disk, directory);
      if (manifest === null || !manifest.born) continue;
      const renewed = { ...manifest, restoredAs: newIncarnation() };
      withLogErrors(() => writeManifest(disk, directory, renewed));
      await each.store();
      await each.acceptLoss();
    }
  } finally {
    for (const { log: each } of owned) await each.release();
  }
  return names;
}

async function restore(input: CommandInput, { directory: path, archived }: Source): Promise<number> {
  const { directory, manifest } = demandDirectory(new NodeDisk(), path);
  const target = input.arguments["DIR"] ?? (input.values["log"] === undefined ? undefined : manifest.name);
  if (input.values["log"] !== undefined && target !== manifest.name)
    throw usage(command, `this is a backup of ${manifest.name}: with --log, DIR must be that name`);
  // Nobody may write to the source while it is read.
  const source = manifest.backup === undefined ? await lockDirectory(directory) : undefined;
  try {
    const { installRuntime } = await import("../../async/install.ts");
    installRuntime();
    const { kernel } = readDirectory(directory);
    const also = await demandIdentity(directory, manifest);
    const { backup } = manifest;
    if (backup !== undefined && kernel.executed !== backup.turn)
      throw damaged("log", 0, `it ends with turn ${kernel.executed}, but the backup was made at turn ${backup.turn}`);
    await archived?.complete(kernel);
    const isDry = input.flags["dry-run"] === true;
    const restored: Restored = {
      name: manifest.name,
      turn: kernel.executed,
      at: backup === undefined ? null : new Date(backup.wallMs).toISOString(),
      ...(archived && {
        lostTurns: archived.last.turn - kernel.executed,
        until: new Date(archived.last.ms).toISOString(),
      }),
      peers: whatIsLost(kernel, archived),
      ...(target === undefined
        ? {}
        : await (isDry ? tryTarget(input, manifest) : writeTarget(input, directory, manifest, also))),
    };
    if (input.flags["json"] === true) await printJson(restored);
    else await print(report(restored));
  } finally {
    await source?.release();
  }
  return exitCode.ok;
}

/**
 * Returns the names of the files that contain the node's key, after checking that it is the key that the manifest
 * names. Errors: MK_IDENTITY_MISSING.
 */
async function demandIdentity(directory: string, { meta }: Manifest): Promise<readonly string[]> {
  if (meta.length === 0) return [];
  await openIdentity(directory, String.fromCharCode(...meta));
  return [identityName];
}

interface LostWithPeer {
  readonly name: string;
  /** Calls to this peer that have no outcome yet. */
  readonly calls: number;
  /** Messages that the peer has not acknowledged, as far as the backup knows. */
  readonly messages: number;
  /** Messages to and from the peer after the restored turn, as far as the archive shows. */
  readonly since?: { readonly sent: number; readonly received: number };
}

function whatIsLost(kernel: Kernel, archived: ArchivedMoment | undefined): LostWithPeer[] {
  const { state, channels } = kernel;
  const peers = [...channels.all()].map(({ peer, incarnation, sent, executed, outbox }) => {
    const later = archived?.peers.get(peer);
    // If the channel has begun anew since, its numbers have too.
    const isSame = later?.incarnation === incarnation && later.sent >= sent && later.received >= executed;
    return {
      name: peer,
      calls: [...state.calls.values()].filter(({ node, outcome }) => node === peer && outcome === null).length,
      messages: outbox.length,
      ...(later && {
        since: { sent: later.sent - (isSame ? sent : 0), received: later.received - (isSame ? executed : 0) },
      }),
    };
  });
  const met = [...(archived?.peers ?? [])].filter(([peer]) => channels.get(peer) === undefined);
  return [
    ...peers,
    ...met.map(([name, { sent, received }]) => ({ name, calls: 0, messages: 0, since: { sent, received } })),
  ];
}

interface Restored extends TargetReport {
  readonly name: string;
  readonly turn: number;
  readonly at: string | null;
  /** What the archive has behind this turn. */
  readonly lostTurns?: number;
  readonly until?: string;
  readonly peers: readonly LostWithPeer[];
}

function report({ name, turn, at, directory, bytes, lostTurns = 0, until, peers, replaced }: Restored): string {
  const place = directory === undefined ? ": nothing was written" : `, ${readableBytes(bytes!)}, in ${directory}`;
  const turns = lostTurns === 1 ? "1 more turn" : `${lostTurns} more turns`;
  const lines = [
    `${name} as of turn ${turn}${at === null ? "" : `, ${at}`}${place}`,
    `Everything that ${name} did after that turn is lost${lostTurns === 0 ? "" : `: the archive has ${turns}, until ${until}`}.`,
  ];
  if (peers.length > 0)
    lines.push(
      "These peers notice it at the next contact. Calls without an answer fail with MK_PEER_LOST on both sides:",
    );
  for (const { name: peer, calls, messages, since } of peers) {
    const later =
      since === undefined ? "" : `; messages after that turn: ${since.sent} sent, ${since.received} received`;
    lines.push(
      `  ${peer}: calls without an answer: ${calls}; messages that may not have arrived and become dead letters: ${messages}${later}`,
    );
  }
  if (replaced !== undefined)
    lines.push(
      `The data that ${directory === undefined ? "are there would be" : "were there are"} kept as a backup, with the node's private key, in ${replaced}`,
    );
  if (directory !== undefined)
    lines.push(
      "Never start the old directory again, nor a second copy restored from this backup: two nodes would have the same key.",
      "Before you let clients in, compare with what has happened since, and see that no number is given twice: node_modules/maceken/docs/guide/restore-a-system.md",
    );
  return `${lines.join("\n")}\n`;
}
