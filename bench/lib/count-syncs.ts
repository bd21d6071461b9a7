/**
 * Counts the syncs of this process, whoever asks for them: node:fs itself is wrapped, so a log that only claims to sync is found out.
 * Import it in a process to be measured.
 */
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { runInDiskThreads } from "./disk-threads.ts";

const shared = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
export const syncs = {
  get count(): number {
    return Atomics.load(shared, 0);
  },
};
const { fdatasync, fdatasyncSync } = fs;

fs.fdatasync = ((fd: number, callback: fs.NoParamCallback) => {
  fdatasync(fd, (error) => {
    if (error === null) Atomics.add(shared, 0, 1);
    callback(error);
  });
}) as typeof fs.fdatasync;

fs.fdatasyncSync = (fd) => {
  fdatasyncSync(fd);
  Atomics.add(shared, 0, 1);
};

runInDiskThreads(
  "const real = fs.fdatasyncSync; fs.fdatasyncSync = (fd) => { real(fd); Atomics.add(shared, 0, 1); };",
  shared,
);
syncBuiltinESMExports();
