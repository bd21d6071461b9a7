/** The lines that `maceken run` prints on stdout. Scripts wait for them, so their fields stay. */
import { showHostPort } from "../../transport/addresses.ts";
import type { HostPort } from "../../transport/transport.ts";
import { printNow } from "./output.ts";

export interface ReadyNode {
  readonly name: string;
  /** Null if part 0 is on another machine. */
  readonly key: string | null;
  readonly turn: number;
  readonly address: { readonly [port in "listen" | "http" | "admin"]?: HostPort | undefined };
  /** For a node in parts, the process of each part; null if another machine has the part. */
  readonly pids?: readonly (number | null)[] | undefined;
}

/** `isNew`: the data directory did not contain a node before. Printing that reveals a mistyped --data. */
export function printReady(
  { name, key, turn, address: { listen, http, admin }, pids }: ReadyNode,
  isNew: boolean,
  { json, data }: { readonly json: boolean; readonly data: string | undefined },
): void {
  const ms = Math.round(performance.now());
  // The time that Node itself needed before any of our code could run.
  const bootMs = Math.round(performance.nodeTiming.bootstrapComplete);
  if (json) {
    printNow(
      `${JSON.stringify({ ready: true, name, key, new: isNew, listen: listen ?? null, http: http ?? null, admin: admin ?? null, turn, ms, bootMs, pid: process.pid, parts: pids?.length, pids })}\n`,
    );
    return;
  }
  const words = [`maceken: ${name} ready`];
  if (isNew) words.push(`a new node in ${data ?? "the database"}`);
  if (pids !== undefined) {
    const here = pids.filter((pid) => pid !== null).length;
    words.push(here === pids.length ? `${here} parts` : `${here} of ${pids.length} parts here`);
  }
  if (listen !== undefined) words.push(`peers on ${showHostPort(listen)}`);
  if (http !== undefined) words.push(`http on ${showHostPort(http)}`);
  if (admin !== undefined) words.push(`admin on ${showHostPort(admin)}`);
  printNow(`${[...words, `turn ${turn}`, `${ms} ms`].join(", ")}\n`);
}

export function printDrained(json: boolean, hasJobs: boolean): void {
  const text = `no call is suspended any more${hasJobs ? ", apart from the jobs that remain" : ""}`;
  printNow(json ? `${JSON.stringify({ drained: true })}\n` : `maceken: ${text}\n`);
}
