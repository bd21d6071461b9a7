/**
 * An archive in a bucket of S3, or of a store that speaks its protocol. Needs only what all of them have: to put, get, list and delete objects.
 */
import { createHash, getFips } from "node:crypto";
import type { ListObjectsV2CommandInput, ListObjectsV2CommandOutput, S3ServiceException } from "@aws-sdk/client-s3";
import { nameAndMessageOf } from "../base/error.ts";
import { pathOfPackage } from "../system/packages.ts";
import { type ObjectStore, type StoredObject, archiveUnavailable } from "./object-store.ts";
import { BoundedRequest, type LoadedS3, loadS3, proxyOfEnvironment, defaultTimeoutsMs } from "./s3-client.ts";

/** With 1,000 objects per page, this is enough for thirty years of a busy node. */
const maxPages = 100_000;

export class S3Store implements ObjectStore {
  readonly shown: string;
  readonly #bucket: string;
  /** The common prefix of all keys. It ends in a slash, unless it is empty. */
  readonly #prefix: string;
  /** A directory bucket (S3 Express) lists only whole folders, in no particular order, and does not support MD5. */
  readonly #isDirectoryBucket: boolean;
  readonly #timeoutsMs: readonly number[];
  readonly #path = pathOfPackage("@aws-sdk/client-s3", "an archive in S3");
  readonly #proxy = proxyOfEnvironment();
  #loaded: Promise<LoadedS3> | undefined;

  constructor(bucket: string, prefix: string, timeoutsMs = defaultTimeoutsMs) {
    this.#bucket = bucket;
    this.#prefix = prefix === "" ? "" : `${prefix}/`;
    this.#isDirectoryBucket = /--xa?-s3$/.test(bucket);
    this.#timeoutsMs = timeoutsMs;
    this.shown = `s3://${bucket}/${prefix}`;
  }

  async folders(): Promise<string[]> {
    const found: string[] = [];
    for await (const { CommonPrefixes = [] } of this.#pages({ Prefix: this.#prefix, Delimiter: "/" }))
      for (const { Prefix } of CommonPrefixes) found.push(Prefix!.slice(this.#prefix.length, -1));
    return found;
  }

  /** In S3, a folder exists as soon as an object is in it. */
  async makeFolder(): Promise<void> {}

  async list(folder: string, prefix: string, after = ""): Promise<StoredObject[]> {
    const start = this.#key(folder, "");
    const input = this.#isDirectoryBucket
      ? { Prefix: start }
      : { Prefix: start + prefix, ...(after === "" ? {} : { StartAfter: start + after }) };
    const found: StoredObject[] = [];
    for await (const { Contents = [] } of this.#pages(input))
      for (const { Key, Size = 0 } of Contents) {
        // Copy the name, because a slice would keep the text of the whole page in memory.
        const name = Buffer.from(Key!.slice(start.length)).toString();
        if (name.startsWith(prefix) && name > after) found.push({ name, bytes: Size });
      }
    return found.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  async put(folder: string, name: string, bytes: Uint8Array): Promise<void> {
    const input = { ...this.#object(folder, name), Body: bytes, ContentLength: bytes.length, ...this.#checksum(bytes) };
    await this.#request(
      ({ s3, client }, request) => client.send(request.bound(new s3.PutObjectCommand(input)), request.options),
      bytes.length,
    );
  }

  /** A bucket with Object Lock refuses uploads without a checksum. MD5 is the one that all other stores support. */
  #checksum(bytes: Uint8Array): { readonly ContentMD5: string } | { readonly ChecksumSHA256: string } {
    const digest = (algorithm: string): string => createHash(algorithm).update(bytes).digest("base64");
    return this.#isDirectoryBucket || getFips() === 1
      ? { ChecksumSHA256: digest("sha256") }
      : { ContentMD5: digest("md5") };
  }

  get(folder: string, name: string, firstBytes?: number): Promise<Uint8Array | undefined> {
    const range = firstBytes === undefined ? {} : { Range: `bytes=0-${firstBytes - 1}` };
    return this.#request(async ({ s3, client }, request) => {
      try {
        const command = new s3.GetObjectCommand({ ...this.#object(folder, name), ...range });
        const { Body } = await client.send(request.bound(command, true), request.options);
        return await Body!.transformToByteArray();
      } catch (error) {
        if (error instanceof s3.NoSuchKey) return undefined;
        throw error;
      }
    });
  }

  async remove(folder: string, name: string): Promise<"hidden" | void> {
    const { DeleteMarker } = await this.#request(({ s3, client }, request) =>
      client.send(request.bound(new s3.DeleteObjectCommand(this.#object(folder, name))), request.options),
    );
    if (DeleteMarker === true) return "hidden";
  }

  /** Nothing to tidy: uploads are atomic, and folders are only prefixes of names. */
  async tidy(): Promise<void> {}

  #key(folder: string, name: string): string {
    return `${this.#prefix}${folder}/${name}`;
  }

  #object(folder: string, name: string): { readonly Bucket: string; readonly Key: string } {
    return { Bucket: this.#bucket, Key: this.#key(folder, name) };
  }

  /** A page may be empty although others follow, because delete markers count towards its size. */
  async *#pages(first: Omit<ListObjectsV2CommandInput, "Bucket">): AsyncGenerator<ListObjectsV2CommandOutput> {
    const tokens = new Set<string>();
    for (let input: ListObjectsV2CommandInput = { Bucket: this.#bucket, ...first }; ;) {
      const page = await this.#request(({ s3, client }, request) =>
        client.send(request.bound(new s3.ListObjectsV2Command(input)), request.options),
      );
      yield page;
      const { IsTruncated, NextContinuationToken: token } = page;
      if (!(IsTruncated ?? token)) return;
      if (!token || tokens.has(token) || tokens.size === maxPages)
        throw archiveUnavailable(this.shown, undefined, "the store's list of objects does not come to its end");
      tokens.add(token);
      input = { ...input, ContinuationToken: token };
    }
  }

  async #request<T>(action: (loaded: LoadedS3, request: BoundedRequest) => Promise<T>, sentBytes = 0): Promise<T> {
    try {
      this.#loaded ??= loadS3(this.#path, this.#isDirectoryBucket, this.#proxy).catch((error: unknown) => {
        this.#loaded = undefined;
        throw error;
      });
      const loaded = await this.#loaded;
      return await BoundedRequest.run(this.#timeoutsMs, sentBytes, (request) => action(loaded, request));
    } catch (error) {
      // The SDK's messages rarely repeat the error's name, such as NoSuchBucket, so include both.
      throw archiveUnavailable(this.shown, error, this.#formatRoute(error) + nameAndMessageOf(error));
    }
  }

  /** The SDK calls a proxy's own answer an unknown error, so only its status tells the cause. */
  #formatRoute(error: unknown): string {
    if (this.#proxy === undefined) return "";
    const status = (error as Partial<S3ServiceException> | undefined)?.$metadata?.httpStatusCode;
    return `through the proxy ${this.#proxy.url.host}: ${status === undefined ? "" : `status ${status}: `}`;
  }
}
