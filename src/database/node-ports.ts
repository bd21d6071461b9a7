/** The ports of a log in a database, implemented with Node and the package `pg`, which the program installs. */
import { createRequire } from "node:module";
import { performance } from "node:perf_hooks";
import type * as Pg from "pg";
import { clearTimeout, delay, setTimeout, sharedClockNs, wallMs } from "../base/timers-node.ts";
import { NodeDisk } from "../log/disk/disk-node.ts";
import { pathOfPackage } from "../system/packages.ts";
import { endThread, startThread } from "../system/threads.ts";
import type { DatabaseClient, DatabasePorts } from "./ports.ts";
import { clearWorkingDirectory } from "./working-directory.ts";

interface Defaults {
  binary: boolean;
  readonly connectionParameters: { query_timeout: unknown };
}

const pathOfPg = (): string => pathOfPackage("pg", "a log in PostgreSQL");

export const nodePorts: DatabasePorts = {
  nowMs: () => performance.now(),
  sharedMs: () => Number(sharedClockNs()) / 1e6,
  wallMs,
  after(delayMs, action) {
    const timer = setTimeout(action, delayMs).unref();
    return () => clearTimeout(timer);
  },
  delay: (delayMs) => delay(delayMs),
  client(config) {
    const { Client } = createRequire(import.meta.url)(pathOfPg()) as typeof Pg;
    const client = new Client(config) as unknown as DatabaseClient & Defaults;
    // The program may have set these in `pg.defaults`, and no option switches them off.
    client.binary = false;
    client.connectionParameters.query_timeout = false;
    return client;
  },
  thread(program, data, onFailed) {
    const workerData = { ...data, path: pathOfPg() };
    const thread = startThread(program, { name: "heartbeat", workerData, onFailed });
    return {
      postMessage: (message) => thread.postMessage(message),
      on: (event, listener) => thread.on(event, listener),
      terminate: () => endThread(thread),
    };
  },
  disk: new NodeDisk(),
  clear: clearWorkingDirectory,
};
