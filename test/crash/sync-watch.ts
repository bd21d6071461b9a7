/**
 * Watches, at node:fs, which bytes an answer may rely on: the frames of the log that this process writes, in order, and up to
 * which of them its finished syncs reach. A log that only says that it syncs does not move `covered`; the filling of segments
 * to come, which is synced too, does not count.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { frameMagic, getU32 } from "#maceken/log/format/group-format.js";
import { runInDiskThreads } from "../../bench/lib/disk-threads.ts";

/** For all threads: `covered`, `syncs`, and then the last frame written to each descriptor. */
const shared = new Int32Array(new SharedArrayBuffer(16_384));

export const watched = {
  /** Frames written so far. */
  writes: 0,
  /** Every frame up to this one was covered by a sync of its file that has finished. */
  get covered(): number {
    return Atomics.load(shared, 0);
  },
  /** Finished syncs that covered a frame no sync had covered before. */
  get syncs(): number {
    return Atomics.load(shared, 1);
  },
};

const { writeSync, fdatasync, fdatasyncSync } = fs;

fs.writeSync = ((fd: number, bytes: Uint8Array, ...rest: unknown[]) => {
  const count = (writeSync as (...args: unknown[]) => number)(fd, bytes, ...rest);
  if (bytes.length >= 4 && getU32(bytes, 0) === frameMagic) Atomics.store(shared, 2 + fd, ++watched.writes);
  return count;
}) as typeof fs.writeSync;

fs.fdatasync = ((fd: number, callback: fs.NoParamCallback) => {
  const reached = Atomics.load(shared, 2 + fd);
  fdatasync(fd, (error) => {
    if (error === null) note(reached);
    callback(error);
  });
}) as typeof fs.fdatasync;

fs.fdatasyncSync = (fd) => {
  const reached = Atomics.load(shared, 2 + fd);
  fdatasyncSync(fd);
  note(reached);
};

function note(reached: number): void {
  if (reached <= watched.covered) return;
  Atomics.add(shared, 1, 1);
  Atomics.store(shared, 0, reached);
}

const watchThread = `const real = fs.fdatasyncSync;
fs.fdatasyncSync = (fd) => {
  const reached = Atomics.load(shared, 2 + fd);
  real(fd);
  if (reached <= Atomics.load(shared, 0)) return;
  Atomics.add(shared, 1, 1);
  Atomics.store(shared, 0, reached);
};`;
runInDiskThreads(watchThread, shared);
syncBuiltinESMExports();
