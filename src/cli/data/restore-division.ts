/**
 * Plans the restore of a node that has parts or gets them. Finds a consistent cut through the old logs (parts-cut.ts),
 * and makes the logs of the new parts in a temporary directory (divide-logs.ts). A node that gets more parts keeps its
 * incarnation, the ID by which peers know its data, if no turn is lost (move.ts).
 */
import { minLagMs } from "../../archive/stretches.ts";
import { isName } from "../../base/address.ts";
import { MaceKenError } from "../../base/error.ts";
import { indexOfPart, nameOfPart } from "../../base/part.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { requireIntactLog } from "../../observe/log/read-directory.ts";
import type { CommandInput } from "../command/command.ts";
import { LogDivider } from "./divide-logs.ts";
import { inEachPart } from "./parts-files.ts";
import { planMove } from "./move.ts";
import { checkedKeyFiles } from "./named-files.ts";
import { findCut, type PartsCut } from "./parts-cut.ts";
import { assertComplete, type LostWithPeer, type Restored, type RestoreSource, whatIsLost } from "./restore-report.ts";
import { type RestorePlan, shouldPauseEffects, timeOfBackups } from "./restore-plan.ts";
import { type RestoreTarget, temporaryDirectory } from "./restore-target.ts";

/** `sources`: all old parts, in order and locked. `count`: the number of new parts. A dry run may have no `target`. */
export async function planDivision(
  input: CommandInput,
  sources: readonly RestoreSource[],
  target: RestoreTarget | undefined,
  count: number,
): Promise<RestorePlan> {
  const { name } = sources[0]!.manifest;
  await checkedKeyFiles(sources[0]!.directory, sources[0]!.manifest);
  assertCount(name, sources.length, count);
  const hasData = (await target?.check()) !== undefined;
  const { turns, lastTurns, fits } = await cutOf(name, sources);
  const isWhole = fits && turns.every((turn, index) => turn === lastTurns[index]);
  const { move, whyRestored } = count > sources.length ? await planMove(input, sources, { isWhole, hasData }) : {};
  const divider = new LogDivider(
    sources.map((source, index) => ({ ...source, turn: turns[index]! })),
    count,
    move !== undefined,
  );
  let peers: LostWithPeer[] = [];
  const turnTimes: number[] = [];
  await divider.read((kernel, index, nowMs) => {
    turnTimes.push(nowMs);
    const own = { node: name, index, count: sources.length };
    if (index === 0 && move === undefined)
      peers = whatIsLost(kernel.view, sources[0]!.archived).filter((peer) => indexOfPart(own, peer.name) === undefined);
  });
  const { keys, copied, ...messages } = divider.facts;
  const givenUpTurns = turns.reduce((sum, turn, index) => sum + lastTurns[index]! - turn, 0);
  return {
    turns,
    time: timeOf(sources, turnTimes),
    forPeers: {
      peers,
      ...(count > sources.length && { keepsIncarnation: move !== undefined }),
      ...(whyRestored !== undefined && { whyRestored }),
    },
    move,
    async withLogs(action) {
      using below = temporaryDirectory(input);
      return await action(divider.write(below.path, shouldPauseEffects(input, move)));
    },
    describeParts: (written) => ({
      parts: keys.map((own, index) => ({
        name: nameOfPart(name, index),
        turn: turns[index % turns.length]!,
        keys: own,
        ...written[index],
      })),
      before: { parts: sources.length, fits, givenUpTurns, ...messages },
      copiedObjects: copied,
    }),
  };
}

/**
 * The time up to which all parts are complete. If the archive of a part ends before it, the part may have been idle, but its later turns may
 * also be missing. `turnTimes`: of the last turn that each part keeps.
 */
function timeOf(sources: readonly RestoreSource[], turnTimes: readonly number[]): Pick<Restored, "at" | "endsFirst"> {
  if (sources[0]!.archived === undefined) return timeOfBackups(sources);
  const latestMs = Math.max(...turnTimes);
  const ends = sources.map(({ archived }) => archived!.completeUntilMs);
  const firstEndMs = Math.min(...ends);
  const at = new Date(Math.min(firstEndMs, latestMs)).toISOString();
  const othersMs = Math.max(...sources.map(({ manifest }) => manifest.backup!.wallMs));
  if (othersMs - firstEndMs < minLagMs) return { at };
  const part = ends.indexOf(firstEndMs);
  return { at, endsFirst: { part, at: new Date(firstEndMs).toISOString(), others: new Date(othersMs).toISOString() } };
}

function assertCount(name: string, before: number, count: number): void {
  if (count < before)
    throw new MaceKenError("MK_PARTS_DIFFER", `${name} has ${before} parts, which cannot be joined into ${count}`, {
      details: { stored: before, given: count },
      remedy: "Leave --parts out, or give a higher number. One machine can run all parts.",
    });
  if (!isName(nameOfPart(name, count - 1)))
    throw new MaceKenError("MK_USAGE", `the name ${name} is too long for a node in parts`, {
      remedy: "Leave --parts out.",
    });
}

/** Errors: MK_LOG_DAMAGED. */
async function cutOf(name: string, sources: readonly RestoreSource[]): Promise<PartsCut> {
  await inEachPart(sources, ({ directory, manifest }) =>
    requireIntactLog(new NodeDisk(), directory, manifest, directory),
  );
  const directories = sources.map(({ directory }) => directory);
  const cut = findCut(name, directories);
  await inEachPart(sources, ({ manifest }, index) => assertComplete(manifest, cut.lastTurns[index]!));
  return cut;
}
