/**
 * An archive in a bucket of S3, or of a store that speaks its protocol. Needs only what all of them have: to put, get, list and delete objects.
 * Address, region and credentials come from where Amazon's other tools have them.
 */
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import type { ListObjectsV2CommandInput, ListObjectsV2CommandOutput, S3Client } from "@aws-sdk/client-s3";
import { MaceKenError, nameAndMessageOf } from "../base/error.ts";
import { type ObjectStore, type StoredObject, archiveUnavailable } from "./object-store.ts";

type S3 = typeof import("@aws-sdk/client-s3");

const longestRequestMs = 120_000;

/** Amazon's client would wait for ever when a connection hangs. */
function inTime(): { readonly abortSignal: AbortSignal } {
  return { abortSignal: AbortSignal.timeout(longestRequestMs) };
}

/** Errors: MK_PACKAGE_MISSING. */
function pathOfS3Client(): string {
  try {
    return createRequire(import.meta.url).resolve("@aws-sdk/client-s3");
  } catch (error) {
    throw new MaceKenError("MK_PACKAGE_MISSING", "an archive in S3 needs the package @aws-sdk/client-s3", {
      remedy: "npm install @aws-sdk/client-s3",
      cause: error,
    });
  }
}

export class S3Store implements ObjectStore {
  readonly shown: string;
  readonly #bucket: string;
  /** Ends in a slash, unless it is empty. */
  readonly #prefix: string;
  readonly #path = pathOfS3Client();
  #loaded: Promise<{ readonly s3: S3; readonly client: S3Client }> | undefined;

  constructor(bucket: string, prefix: string) {
    this.#bucket = bucket;
    this.#prefix = prefix === "" ? "" : `${prefix}/`;
    this.shown = `s3://${bucket}/${prefix}`;
  }

  async folders(): Promise<string[]> {
    const start = this.#prefix.length;
    const pages = await this.#pages({ Prefix: this.#prefix, Delimiter: "/" });
    return pages.flatMap(({ CommonPrefixes = [] }) => CommonPrefixes.map(({ Prefix }) => Prefix!.slice(start, -1)));
  }

  /** A folder is there as soon as an object is in it. */
  async makeFolder(): Promise<void> {}

  async list(folder: string, prefix: string, after?: string): Promise<StoredObject[]> {
    const start = this.#key(folder, "");
    const pages = await this.#pages({
      Prefix: start + prefix,
      ...(after === undefined ? {} : { StartAfter: start + after }),
    });
    return pages.flatMap(({ Contents = [] }) =>
      Contents.map(({ Key, Size }) => ({ name: Key!.slice(start.length), bytes: Size ?? 0 })),
    );
  }

  async put(folder: string, name: string, bytes: Uint8Array): Promise<void> {
    const Key = this.#key(folder, name);
    await this.#use(({ s3, client }) =>
      client.send(
        new s3.PutObjectCommand({ Bucket: this.#bucket, Key, Body: bytes, ContentLength: bytes.length }),
        inTime(),
      ),
    );
  }

  get(folder: string, name: string): Promise<Uint8Array | undefined> {
    const Key = this.#key(folder, name);
    return this.#use(async ({ s3, client }) => {
      try {
        const { Body } = await client.send(new s3.GetObjectCommand({ Bucket: this.#bucket, Key }), inTime());
        return await Body!.transformToByteArray();
      } catch (error) {
        if (error instanceof s3.NoSuchKey) return undefined;
        throw error;
      }
    });
  }

  async remove(folder: string, name: string): Promise<void> {
    const Key = this.#key(folder, name);
    await this.#use(({ s3, client }) =>
      client.send(new s3.DeleteObjectCommand({ Bucket: this.#bucket, Key }), inTime()),
    );
  }

  /** An object is there as a whole or not at all, and folders are only names. */
  async tidy(): Promise<void> {}

  #key(folder: string, name: string): string {
    return `${this.#prefix}${folder}/${name}`;
  }

  #pages(input: Omit<ListObjectsV2CommandInput, "Bucket">): Promise<ListObjectsV2CommandOutput[]> {
    return this.#use(async ({ s3, client }) => {
      const pages: ListObjectsV2CommandOutput[] = [];
      for await (const page of s3.paginateListObjectsV2({ client }, { Bucket: this.#bucket, ...input }, inTime()))
        pages.push(page);
      return pages;
    });
  }

  async #use<T>(action: (loaded: { readonly s3: S3; readonly client: S3Client }) => Promise<T>): Promise<T> {
    try {
      return await action(await (this.#loaded ??= this.#load()));
    } catch (error) {
      // Its messages rarely say what the name says, such as NoSuchBucket.
      throw archiveUnavailable(this.shown, error, nameAndMessageOf(error));
    }
  }

  async #load(): Promise<{ readonly s3: S3; readonly client: S3Client }> {
    const loaded = (await import(pathToFileURL(this.#path).href)) as S3 & { readonly default?: S3 };
    const s3 = loaded.default ?? loaded;
    const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL } = process.env;
    const client = new s3.S3Client({
      // Other stores than Amazon's rarely have a host name for each bucket, nor the latest checksums. Ours are in the names.
      forcePathStyle: (AWS_ENDPOINT_URL_S3 ?? AWS_ENDPOINT_URL) !== undefined,
      requestChecksumCalculation: "WHEN_REQUIRED",
      responseChecksumValidation: "WHEN_REQUIRED",
    });
    return { s3, client };
  }
}
