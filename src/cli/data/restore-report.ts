/** The facts that `maceken restore` finds in its source, and their text for the operator. */
import { MaceKenError } from "../../base/error.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { damaged } from "../../log/disk/log-error.ts";
import type { Manifest } from "../../log/disk/manifest.ts";
import { resumeCommand } from "../../observe/format/pauses.ts";
import { readableBytes } from "../../observe/format/readable-bytes.ts";
import type { ArchivedMoment } from "./archived-moment.ts";
import { formatLosses, type LostData } from "./losses.ts";
import { formatStranded, type Stranded } from "../../archive/stretches.ts";

/** The log of a node in one piece, or of one part. */
export interface RestoreSource {
  readonly directory: string;
  readonly manifest: Manifest;
  readonly archived?: ArchivedMoment | undefined;
}

/** Errors: MK_LOG_DAMAGED if a backup has lost its end. */
export function assertComplete({ backup }: Manifest, lastTurn: number): void {
  if (backup !== undefined && lastTurn !== backup.turn)
    throw damaged("log", 0, `it ends with turn ${lastTurn}, but the backup was made at turn ${backup.turn}`);
}

/** The error for the data of a part that are not where they belong. `isAlone`: they were given as those of a whole node. */
export function wrongPart(
  { directory }: { readonly directory: string },
  { index, count }: { readonly index: number; readonly count: number },
  isAlone: boolean,
): MaceKenError {
  const what = count === 1 ? "a node in one piece" : `part ${index} of a node in ${count} parts`;
  return new MaceKenError("MK_PARTS_DIFFER", `${directory} has ${isAlone ? "only " : ""}${what}`, {
    remedy: isAlone
      ? "Restore all parts together, from the backup of the whole node: one part alone would lose and repeat messages of the others."
      : "Put the data of each part back where they were.",
  });
}

export interface LostWithPeer {
  readonly name: string;
  /** Calls to this peer that have no outcome yet. */
  readonly calls: number;
  /** Messages that the peer has not acknowledged, as far as the backup knows. */
  readonly messages: number;
  /** Messages to and from the peer after the restored turn, as far as the archive shows. */
  readonly since?: { readonly sent: number; readonly received: number };
}

export function whatIsLost(kernel: KernelView, archived: ArchivedMoment | undefined): LostWithPeer[] {
  const { state, channels } = kernel;
  const peers = [...channels.all()].map(({ peer, incarnation, sent, executed, outbox }) => {
    const later = archived?.peers.get(peer);
    // If the channel was reset in the meantime, its sequence numbers began again at zero.
    const isSame = later?.incarnation === incarnation && later.sent >= sent && later.received >= executed;
    return {
      name: peer,
      calls:
        [...state.calls.values()].filter(({ node, outcome }) => node === peer && outcome === null).length +
        kernel.keys.asleep.countCallsTo(peer),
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

export interface Restored {
  readonly name: string;
  readonly turn: number;
  readonly at: string | null;
  /** The number of turns that the archive has after `turn`, and the time of the last one. */
  readonly lostTurns?: number;
  readonly until?: string;
  /** Later turns that have reached the archive, and that it cannot restore. */
  readonly stranded?: readonly StrandedTurns[];
  /** Says that another node has the same name in the archive. */
  readonly warnings?: readonly string[];
  /** The damaged data that were skipped. */
  readonly lost?: readonly LostData[];
  /** Why objects of the archive were left out. */
  readonly skipped?: readonly string[];
  readonly pausesEffects?: true;
  readonly peers: readonly LostWithPeer[];
  /** The target, its size and its data id. A dry run has none of the three. */
  readonly directory?: string;
  readonly bytes?: number;
  readonly incarnation?: string;
  /** The backup of the data that the target had. In a dry run, where it would be made. */
  readonly replaced?: string;
  /** Only a node in parts has this field and the following ones. `turn` is then the sum over the old parts. */
  readonly parts?: readonly { readonly name: string; readonly turn: number; readonly keys: number }[];
  /** Absent if the parts only move. */
  readonly before?: OldParts;
  /** Objects that keys of several parts had in common. */
  readonly copiedObjects?: number;
  /** The part whose archive ends well before those of the others, and the times at which they end. */
  readonly endsFirst?: { readonly part: number; readonly at: string; readonly others: string };
  /** Only with --retire, or for a node that gets more parts: whether its peers see only a delay, and if not, the reason. */
  readonly keepsIncarnation?: boolean;
  readonly whyRestored?: string;
  /** The place whose data have become a backup because of --retire. */
  readonly retired?: string;
}

interface OldParts {
  readonly parts: number;
  /** Whether the old parts have a consistent cut, and how many turns at the ends of their logs were dropped to reach it. */
  readonly fits: boolean;
  readonly givenUpTurns: number;
  /** Messages between the old parts: those that are still delivered, and those that are not handled exactly once. */
  readonly underWay: number;
  readonly lost: number;
  readonly doubled: number;
}

/** What the command says before it writes. Empty for a restore of a node that has no peers. */
export function formatOpenCalls(name: string, forPeers: Pick<Restored, "peers" | "keepsIncarnation">): string {
  const { peers, keepsIncarnation } = forPeers;
  if (keepsIncarnation === true) return `Moving ${name}: open calls between it and other nodes will go on.\n`;
  if (peers.length === 0) return "";
  const calls = peers.map((peer) => `${peer.calls} to ${peer.name}`).join(", ");
  return `Restoring ${name}: its open calls (${calls}) and those of its peers to it will ${fateOfCalls(forPeers)}. To move a node that was stopped cleanly and keep all its calls, use --retire instead.\n`;
}

/** `location`: the words that name the node on the command line. */
export function formatPausedEffects(location: string): string {
  return `All effects are paused, because some may have run since. Compare, and then resume them: ${resumeCommand({ effect: null }, location)}`;
}

export function formatRestored(restored: Restored, words: string): string {
  const { name, turn, at, directory, bytes, lostTurns = 0, until, peers, replaced, parts, before } = restored;
  const old = parts?.slice(0, before?.parts).map((part) => part.turn) ?? [turn];
  const moment = old.length === 1 ? `turn ${turn}` : `its parts' turns ${old.join(", ")}`;
  const that = old.length === 1 ? "that turn" : "these";
  const location = directory === undefined ? ": nothing was written" : `, ${readableBytes(bytes!)}, in ${directory}`;
  const turns = lostTurns === 1 ? "1 more turn" : `${lostTurns} more turns`;
  const { keepsIncarnation = false, whyRestored, endsFirst, retired } = restored;
  const lines = [`${name} as of ${moment}${at === null ? "" : `, ${at}`}${location}`];
  if (whyRestored !== undefined) lines.push(`This is a restore, and ${name} gets a new data id: ${whyRestored}.`);
  lines.push(
    keepsIncarnation
      ? `This is no restore: ${name} was stopped cleanly and has not run since, so it keeps its data id. Its peers see only a delay, and calls go on.`
      : `Everything that ${name} did after ${that} is lost${lostTurns === 0 ? "" : `: the archive has ${turns}, until ${until}`}.`,
  );
  for (const warning of restored.warnings ?? []) lines.push(`WARNING: ${warning}`);
  for (const message of restored.skipped ?? []) lines.push(`SKIPPED: ${message}`);
  for (const { message, isHole } of restored.stranded ?? [])
    lines.push(`WARNING: later turns are left behind${isHole ? " a hole" : ""}: ${message}.`);
  if (endsFirst !== undefined)
    lines.push(
      `WARNING: the archive of part ${endsFirst.part} ends at ${endsFirst.at}, and another part's goes on to ${endsFirst.others}. Unless part ${endsFirst.part} was idle, its later turns are lost too, and are not counted here.`,
    );
  lines.push(...formatLosses(restored.lost), ...formatParts(restored));
  if (restored.pausesEffects === true) lines.push(formatPausedEffects(words));
  if (peers.length > 0)
    lines.push(`These peers notice it at the next contact. Calls without an answer ${fateOfCalls(restored)}:`);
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
  if (retired !== undefined)
    lines.push(
      `The data in ${retired} ${directory === undefined ? "would become" : "are now"} a backup, on which no node starts.`,
    );
  if (directory !== undefined && !keepsIncarnation)
    lines.push(
      "Never start the old directory again, nor a second copy restored from this backup: two nodes would have the same key.",
      "Before you let clients in, compare with what has happened since, and see that no number is given twice: node_modules/maceken/docs/guide/data.md#restore-a-system",
    );
  return `${lines.join("\n")}\n`;
}

/** `keepsIncarnation` is false only for a restore that adds parts. */
function fateOfCalls({ keepsIncarnation }: Pick<Restored, "keepsIncarnation">): string {
  if (keepsIncarnation === false) return "mostly fail with MK_PEER_LOST, because the node gets more parts";
  return "go on if both nodes still have them, and otherwise fail with MK_PEER_LOST";
}

function formatParts({ name, parts, before, copiedObjects = 0 }: Restored): string[] {
  if (parts === undefined) return [];
  const lines = [
    `Start it with --parts ${parts.length}. Keys in each part: ${parts.map(({ keys }) => keys).join(", ")}.`,
  ];
  if (before === undefined) return lines;
  const { underWay, lost, doubled, givenUpTurns } = before;
  if (lost + doubled > 0)
    lines.push(
      `WARNING: the parts of ${name} do not fit together. Messages between them that are lost: ${lost}; that were handled and may be sent again: ${doubled}.`,
    );
  else if (before.parts > 1)
    lines.push(
      `No message between the parts is lost or repeated. Still on their way: ${underWay}. Turns given up so that the parts fit together: ${givenUpTurns}.`,
    );
  if (copiedObjects > 0)
    lines.push(
      `WARNING: keys of different parts share objects (${copiedObjects}). Each part gets a copy, and will not see what the others change.`,
    );
  return lines;
}

/** Turns that have reached an archive, and that it cannot restore. */
export interface StrandedTurns {
  readonly name: string;
  /** Null if it is not known. */
  readonly firstTurn: number | null;
  readonly lastTurn: number;
  readonly until: string;
  /** True if objects have been lost. Otherwise an upload or a removal may have been interrupted. */
  readonly isHole: boolean;
  readonly message: string;
}

export function describeStranded(stranded: Stranded): StrandedTurns {
  const { node, firstTurn = null, to, hole } = stranded;
  const until = new Date(to.ms).toISOString();
  return {
    name: node,
    firstTurn,
    lastTurn: to.turn,
    until,
    isHole: hole !== undefined,
    message: formatStranded(stranded),
  };
}
