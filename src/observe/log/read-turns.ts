/**
 * Describes the turns of a data directory in words, one after another, while it reads the log. Applies every turn to a
 * copy of the state in memory, because a change can only be described if the state before it is known.
 */
import type { Disk } from "../../log/disk/disk.ts";
import { KernelLoader } from "../../kernel/kernel-loader.ts";
import { followFrom } from "../../log/reading/history-start.ts";
import type { LogFollower } from "../../log/reading/log-follower.ts";
import type { Manifest } from "../../log/disk/manifest.ts";
import { TurnDescriber, type TurnDescription } from "./describe-turn.ts";
import { isTransient, kernelWithoutApp, scanIfLong } from "./read-directory.ts";
import { asLostRace } from "../../log/disk/log-error.ts";

export interface TurnsRead {
  /** The turn of the snapshot where reading began, or 0. If it is `first - 1` or later, the log has no earlier turns. */
  readonly snapshotTurn: number;
  readonly turns: Iterable<TurnDescription>;
  /** What the turns that were read so far say about names. */
  readonly names: Pick<TurnDescriber, "services" | "kinds" | "hasService" | "maySleep">;
}

export interface TurnsAsked {
  /** The last turn to describe. Without it, the turns that a running node adds during the reading are described too. */
  readonly upTo?: number;
  /** The limit for objects of one shape whose changes are described in one turn. */
  readonly maxPerShape?: number;
  /** Saves memory in a long log by reading it twice. Turns that a running node adds meanwhile may then be left out. */
  readonly dropsGarbage?: boolean;
  /** The record of a dry run, which is not in the log. It replaces the log's turns from this number on. */
  readonly tried?: { readonly turn: number; readonly record: Uint8Array };
}

export function describeTurns(
  disk: Disk,
  directory: string,
  manifest: Manifest,
  first: number,
  { upTo = Infinity, maxPerShape, dropsGarbage = false, tried }: TurnsAsked = {},
): TurnsRead {
  const kernel = kernelWithoutApp(manifest);
  const loader = new KernelLoader(kernel);
  // One turn earlier than needed, so that `snapshotTurn` tells whether there are turns before `first`.
  const open = (): LogFollower => followFrom(disk, directory, manifest.salt, first - 2);
  const long = dropsGarbage ? scanIfLong(manifest, open) : undefined;
  const log = open();
  for (const chunk of log.chunks()) loader.snapshotChunk(chunk);
  const described: TurnDescription[] = [];
  const onTurn = (turn: TurnDescription): void => {
    if (turn.turn >= first && turn.turn <= upTo) described.push(turn);
  };
  const describer = new TurnDescriber(kernel.view, onTurn, maxPerShape);
  let watching = false;
  const watch = (): void => {
    if (watching) return;
    watching = true;
    const root = loader.watch(describer);
    if (root !== undefined) describer.begin(root);
  };
  function* turns(): Iterable<TurnDescription> {
    for (const { bytes, lastTurn } of long?.entries(log, loader) ?? log.entries()) {
      // Turns before `first` are applied but not described.
      if (lastTurn >= first) watch();
      loader.records(bytes, tried === undefined ? Infinity : tried.turn - 1);
      yield* described.splice(0);
      // The node may have gone on since. Later records need the names in those that were skipped.
      if (lastTurn >= (tried?.turn ?? upTo)) break;
    }
    watch();
    if (tried === undefined) return;
    loader.records(tried.record);
    yield* described;
  }
  return { snapshotTurn: log.snapshotTurn, turns: turns(), names: describer };
}

/** Reading fails after this many tries in a row that have yielded no turn. */
const maxTries = 10;

/**
 * Describes the turns from `first` to `last` for a reader that may be slower than a running node. If the node removes files that are still
 * needed, it goes on with the earliest turn that is left, and `onGap` gets the turns that it has missed.
 */
export function streamTurns(
  disk: Disk,
  directory: string,
  manifest: Manifest,
  { first, last }: { readonly first: number; readonly last: number },
  onGap: (first: number, last: number) => void,
): TurnsRead {
  const open = (from: number): TurnsRead =>
    describeTurns(disk, directory, manifest, from, { upTo: last, dropsGarbage: true });
  let read = open(first);
  function* turns(): Iterable<TurnDescription> {
    let next = Math.max(first, read.snapshotTurn + 1);
    for (let failures = 0; ; failures++) {
      try {
        if (failures > 0) read = open(next);
        const missedUpTo = Math.min(read.snapshotTurn, last);
        if (missedUpTo >= next) onGap(next, missedUpTo);
        next = Math.max(next, missedUpTo + 1);
        for (const turn of read.turns) {
          failures = 0;
          next = turn.turn + 1;
          yield turn;
        }
        return;
      } catch (error) {
        if (!isTransient(error)) throw error;
        if (failures + 1 === maxTries) throw asLostRace(error);
      }
    }
  }
  return {
    snapshotTurn: read.snapshotTurn,
    turns: turns(),
    get names() {
      return read.names;
    },
  };
}
