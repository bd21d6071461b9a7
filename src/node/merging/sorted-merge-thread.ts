/** The program of the thread that merges sorted files (merge-offloader.ts). It reads files, and writes only to shared memory. */
import { parentPort, workerData } from "node:worker_threads";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { MergeStream } from "../../log/sorted/merge-stream.ts";
import { findsExpiredBy } from "../../keys/sleep/expired-entries.ts";
import { encodeMergeFailure, mergeProtocol, type MergeReply, type MergeRequest } from "./merge-messages.ts";

/** A merge that drops nearly all entries lets the other requests pass after this many steps, which read some MiB. */
const maxStepsPerRead = 256;

const disk = new NodeDisk();
const streams = new Map<number, MergeStream>();

function handle(request: MergeRequest): void {
  if (request.kind === "close") return close(request.id);
  if (request.kind === "read") return read(request.id, request.into);
  const { id, directory, merge } = request;
  const isExpired = merge.expiry && findsExpiredBy(merge.expiry);
  streams.set(id, new MergeStream(disk, directory, { ...merge, isExpired }));
}

function read(id: number, into: Uint8Array): void {
  const stream = streams.get(id);
  if (stream === undefined) return;
  let result: MergeReply["result"];
  try {
    result = stream.read(into, maxStepsPerRead);
  } catch (error) {
    result = encodeMergeFailure(error);
  }
  if ("code" in result || result.size !== undefined) close(id);
  parentPort!.postMessage({ id, result } satisfies MergeReply);
}

function close(id: number): void {
  streams.get(id)?.close();
  streams.delete(id);
}

if (workerData === mergeProtocol) parentPort!.on("message", handle);
