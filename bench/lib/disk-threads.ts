/** The disk's threads have their own node:fs, which a wrapper on the main thread does not reach. Call these before a node starts. */
import { syncBuiltinESMExports } from "node:module";
import threads, { type WorkerOptions } from "node:worker_threads";

type WorkerArguments = [program: string | URL, options?: WorkerOptions];

function changeDiskThreads(change: (program: string, options: WorkerOptions) => WorkerArguments): void {
  threads.Worker = class extends threads.Worker {
    constructor(...given: WorkerArguments) {
      const [program, options] = given;
      super(...(options?.name === "maceken-disk" ? change(String(program), options) : given));
    }
  };
  syncBuiltinESMExports();
}

/** Runs the script first in each of the disk's threads. It can use the names `fs` and `shared`. */
export function runInDiskThreads(script: string, shared?: Int32Array): void {
  const names = 'const fs = require("node:fs"), { shared } = require("node:worker_threads").workerData;';
  changeDiskThreads((program, options) => [
    `{ ${names} ${script} }${program}`,
    { ...options, workerData: { ...options.workerData, shared } },
  ]);
}

/** The disk then calls the asynchronous functions of node:fs on the main thread. */
export function refuseDiskThreads(): void {
  changeDiskThreads(() => {
    throw new Error("this process may start no disk thread");
  });
}
