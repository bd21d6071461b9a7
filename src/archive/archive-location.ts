/**
 * Opens the store at the location given to `--archive`: a directory, or `s3://BUCKET/PREFIX`.
 */
import { resolve } from "node:path";
import { MaceKenError } from "../base/error.ts";
import { DirectoryStore } from "./directory-store.ts";
import type { ObjectStore } from "./object-store.ts";
import { S3Store } from "./s3-store.ts";

/** Errors: MK_USAGE, MK_PACKAGE_MISSING. */
export function openStore(location: string): ObjectStore {
  // A URL scheme has at least two letters, so a Windows drive letter counts as a path.
  if (location !== "" && !/^[a-z][a-z0-9+.-]+:/i.test(location)) return new DirectoryStore(resolve(location));
  const [, bucket, prefix = ""] = /^s3:\/\/([a-z0-9][a-z0-9.-]+)(?:\/([^?#]*))?$/.exec(location) ?? [];
  if (bucket === undefined)
    throw new MaceKenError("MK_USAGE", `${JSON.stringify(location)} is not a place for an archive`, {
      remedy: "Name a directory, or a bucket as s3://BUCKET/PREFIX.",
    });
  return new S3Store(bucket, prefix.replace(/\/+$/, ""));
}
