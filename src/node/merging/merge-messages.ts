/** The messages between a node and the thread that merges its sorted files. */
import { MaceKenError } from "../../base/error.ts";
import type { ErrorCode } from "../../base/error-codes.ts";
import type { SortedMerge } from "../../base/sorted-files.ts";
import { DiskError } from "../../log/disk/disk.ts";
import { sortedMagic } from "../../log/sorted/file-format.ts";
import type { MergedChunk } from "../../log/sorted/merge-stream.ts";

/**
 * The thread's file is loaded late, when another version of the package may have been installed. A thread with another value ends at
 * once. Raise the number when the messages or their meaning change.
 */
export const mergeProtocol = `1 ${sortedMagic}`;

/** The thread handles these in order. It answers each "read" of a merge until that has ended. */
export type MergeRequest = { readonly id: number } & (
  | { readonly kind: "begin"; readonly directory: string; readonly merge: Omit<SortedMerge, "isExpired"> }
  | { readonly kind: "read"; readonly into: Uint8Array }
  | { readonly kind: "close" }
);

export interface MergeReply {
  readonly id: number;
  readonly result: MergedChunk | MergeFailure;
}

/** The fields of an error, which would lose them and its class in a message. */
export type MergeFailure =
  Pick<DiskError, "code" | "operation" | "path"> | Pick<MaceKenError, "code" | "message" | "details" | "remedy">;

/** Throws any other error again, because it is a bug. */
export function encodeMergeFailure(error: unknown): MergeFailure {
  if (error instanceof DiskError) return { code: error.code, operation: error.operation, path: error.path };
  if (!(error instanceof MaceKenError)) throw error;
  return { code: error.code, message: error.message, details: error.details, remedy: error.remedy };
}

export function decodeMergeFailure(failure: MergeFailure): Error {
  if ("operation" in failure) return new DiskError(failure.code, failure.operation, failure.path);
  return new MaceKenError(failure.code as ErrorCode, failure.message, failure);
}
