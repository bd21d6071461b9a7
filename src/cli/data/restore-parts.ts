/**
 * `maceken restore` for a node that has parts or gets them: finds the turns at which the old parts fit together (parts-cut.ts), makes
 * the logs of the new ones in a temporary directory (divide-logs.ts), and only then writes to the target (parts-target.ts). A node that
 * gets more parts keeps its incarnation if nothing is set back (growth.ts).
 */
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { minLagMs } from "../../archive/stretches.ts";
import { isName } from "../../base/address.ts";
import { MaceKenError } from "../../base/error.ts";
import { indexOfPart, nameOfPart } from "../../base/part.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { demandSound } from "../../observe/log/read-directory.ts";
import type { CommandInput } from "../command/command.ts";
import { LogDivider } from "./divide-logs.ts";
import { planGrowth } from "./growth.ts";
import { findCut, type PartsCut } from "./parts-cut.ts";
import { openPartsTarget, type WrittenParts } from "./parts-target.ts";
import { inPart } from "../command/each-part.ts";
import { demandWhole, type LostWithPeer, type Restored, type RestoreSource, whatIsLost } from "./restore-report.ts";

/** `sources`: all old parts, in order and locked. `count`: the new ones. Without `hasTarget` it is a dry run. */
export async function restoreParts(
  input: CommandInput,
  sources: readonly RestoreSource[],
  count: number,
  hasTarget: boolean,
): Promise<Restored> {
  const { name } = sources[0]!.manifest;
  demandCount(name, sources.length, count);
  const target = hasTarget ? await openPartsTarget(input, name, count) : undefined;
  const cut = cutOf(name, sources);
  const { turns, lastTurns, fits } = cut;
  const { growth, whyRestored } =
    count > sources.length ? await planGrowth(input, sources, cut, target?.replaced !== undefined) : {};
  const divider = new LogDivider(
    sources.map((source, index) => ({ ...source, turn: turns[index]! })),
    count,
    growth !== undefined,
  );
  let peers: LostWithPeer[] = [];
  const turnTimes: number[] = [];
  await divider.read((kernel, index, nowMs) => {
    turnTimes.push(nowMs);
    const own = { node: name, index, count: sources.length };
    if (index === 0 && growth === undefined)
      peers = whatIsLost(kernel.view, sources[0]!.archived).filter((peer) => indexOfPart(own, peer.name) === undefined);
  });
  let done: WrittenParts | undefined;
  if (target !== undefined && input.flags["dry-run"] !== true) {
    const parent = input.values["log"] === undefined ? dirname(resolve(input.arguments["DIR"]!)) : tmpdir();
    mkdirSync(parent, { recursive: true });
    // Only its owner may read it: it has the node's key.
    const below = mkdtempSync(join(parent, "maceken-restore-"));
    try {
      done = await target.write(divider.write(below), growth);
    } finally {
      rmSync(below, { recursive: true, force: true });
    }
  }
  const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0);
  const ends = sources.flatMap(({ archived }) => archived?.last ?? []);
  const { keys, copied, ...messages } = divider.facts;
  const replaced = (done ?? target)?.replaced;
  return {
    name,
    turn: sum(turns),
    ...timeOf(sources, turnTimes),
    ...(ends.length > 0 && {
      lostTurns: sum(ends.map(({ turn }) => turn)) - sum(turns),
      until: new Date(Math.max(...ends.map(({ ms }) => ms))).toISOString(),
    }),
    peers,
    ...(count > sources.length && { keepsIncarnation: growth !== undefined }),
    ...(whyRestored !== undefined && { whyRestored }),
    ...(input.values["retire"] !== undefined && { retired: growth!.shown }),
    ...(done && {
      directory: done.directory,
      bytes: sum(done.written.map(({ bytes }) => bytes)),
      incarnation: done.written[0]!.incarnation,
    }),
    ...(replaced !== undefined && { replaced }),
    parts: keys.map((own, index) => ({
      name: nameOfPart(name, index),
      turn: turns[index % turns.length]!,
      keys: own,
      ...done?.written[index],
    })),
    before: { parts: sources.length, fits, givenUpTurns: sum(lastTurns) - sum(turns), ...messages },
    copiedObjects: copied,
  };
}

/**
 * The time up to which all parts are complete. If the archive of a part ends before it, the part may have been idle, but its later turns may
 * also be missing. `turnTimes`: of the last turn that each part keeps.
 */
function timeOf(sources: readonly RestoreSource[], turnTimes: readonly number[]): Pick<Restored, "at" | "endsFirst"> {
  if (sources[0]!.archived === undefined) {
    const times = sources.flatMap(({ manifest }) => manifest.backup?.wallMs ?? []);
    return { at: times.length === 0 ? null : new Date(Math.max(...times)).toISOString() };
  }
  const latestMs = Math.max(...turnTimes);
  const ends = sources.map(({ archived }) => archived!.completeUntilMs);
  const firstEndMs = Math.min(...ends);
  const at = new Date(Math.min(firstEndMs, latestMs)).toISOString();
  const othersMs = Math.max(...sources.map(({ manifest }) => manifest.backup!.wallMs));
  if (othersMs - firstEndMs < minLagMs) return { at };
  const [ownEnd, others] = [firstEndMs, othersMs].map((ms) => new Date(ms).toISOString());
  return { at, endsFirst: { part: ends.indexOf(firstEndMs), at: ownEnd!, others: others! } };
}

function demandCount(name: string, before: number, count: number): void {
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
function cutOf(name: string, sources: readonly RestoreSource[]): PartsCut {
  const check = (action: (source: RestoreSource, index: number) => void): void => {
    for (const [index, source] of sources.entries())
      try {
        action(source, index);
      } catch (error) {
        throw sources.length === 1 ? error : inPart(index, error);
      }
  };
  check(({ directory, manifest }) => demandSound(new NodeDisk(), directory, manifest, directory));
  const cut = findCut(
    name,
    sources.map(({ directory }) => directory),
  );
  check(({ manifest }, index) => demandWhole(manifest, cut.lastTurns[index]!));
  return cut;
}
