/** Reads a log whose node may be running, and may replace its files faster than the command can read them. */
import { resolve } from "node:path";
import { ignoring } from "../../base/error.ts";
import { lockOwner } from "../../log/disk/directory-lock-node.ts";
import { FreezingDisk } from "../../log/disk/freezing-disk-node.ts";
import { callControl } from "../../node/operators/control-socket.ts";
import { whileRunning, type DirectoryState, readDirectory, turnAt } from "../../observe/log/read-directory.ts";
import type { TurnOrTime } from "./moment-option.ts";

export interface BesideOptions {
  readonly disk?: FreezingDisk;
  /** The result goes on reading, so the files stay open until the caller thaws `disk`. */
  readonly staysFrozen?: boolean;
  /** Also freezes the files for the first try. */
  readonly freezesAtOnce?: boolean;
}

const answerTimeoutMs = 1_000;

/**
 * The first try leaves the node alone. If it loses the race, the next one reads the files as they were when it began, and asks the node
 * not to overwrite them. Errors: those of `whileRunning`.
 */
export async function readBesideNode<T>(
  path: string,
  read: (disk: FreezingDisk) => T,
  { disk = new FreezingDisk(), staysFrozen = false, freezesAtOnce = false }: BesideOptions = {},
): Promise<T> {
  const directory = resolve(path);
  let freezes = freezesAtOnce && (await lockOwner(directory)) !== undefined;
  const attempt = async (): Promise<T> => {
    if (freezes) {
      // The node may hang, or be of a release that is too old. Open files still last longer than their names.
      await callControl(directory, { command: "segments protect" }, answerTimeoutMs).catch(ignoring());
      disk.freeze(directory);
    }
    freezes = true;
    return read(disk);
  };
  try {
    return await whileRunning(directory, attempt);
  } finally {
    if (!staysFrozen) disk.thaw();
  }
}

/** The state keeps its sorted files open, so they can be read after the node has replaced them, or the directory is gone. */
export function readState(directory: string, at?: TurnOrTime): Promise<DirectoryState> {
  return readBesideNode(directory, (disk) =>
    readDirectory(directory, at && ("turn" in at ? at.turn : turnAt(directory, at.ms, disk)), disk),
  );
}
