/**
 * The manifest of a data directory: its format, the node's name, whether turns were ever durable, and data of the room
 * `node/`. It is a few lines of text, so that a person can read whose directory it is, with a checksum in the last
 * line. A rename replaces it as a whole. The first and the last line stay the same in every future format, so that each
 * version can distinguish "another format" from "damaged".
 */
import type { Disk } from "./disk.ts";
import { damaged } from "./log-error.ts";
import { readNarrow } from "../../codec/narrow-text.ts";

export const manifestName = "maceken.manifest";
export const manifestFormat = 2;
/** Its lines are the same. */
export const oldestManifestFormat = 1;
/** Marks a directory while a backup or a restore copies files into it. The manifest comes last. */
export const unfinishedName = "maceken.unfinished";

export interface Manifest {
  readonly format: number;
  readonly name: string;
  /** A random number that only this directory has. It seeds every checksum of the log. */
  readonly salt: number;
  /** The node's first record is durable: from then on, an empty log counts as damage. */
  readonly born: boolean;
  /** Data of the room `node/`; opaque here. */
  readonly meta: Uint8Array;
  /** Set by a restore, until the node has started: the node continues as a new incarnation with this name. */
  readonly restoredAs?: string;
  /** Set if this is not a node's own directory but a backup: its last turn, and when it was made. */
  readonly backup?: { readonly turn: number; readonly wallMs: number };
}

const title = "maceken data directory";
const crcDigits = 8;
/** The length of the last line: "crc ", the digits, and a newline. */
const crcLineBytes = 4 + crcDigits + 1;

export function encodeManifest(disk: Disk, manifest: Manifest): Uint8Array {
  const lines = [
    title,
    `format ${manifest.format}`,
    `name ${encodeURIComponent(manifest.name)}`,
    `salt ${manifest.salt}`,
    `born ${manifest.born ? 1 : 0}`,
    `meta ${manifest.meta.toHex()}`,
  ];
  const { restoredAs, backup } = manifest;
  if (restoredAs !== undefined) lines.push(`restored ${encodeURIComponent(restoredAs)}`);
  if (backup !== undefined) lines.push(`backup ${backup.turn} ${backup.wallMs}`);
  const body = `${lines.join("\n")}\n`;
  return asciiBytes(body + crcLineOf(disk, asciiBytes(body)));
}

function crcLineOf(disk: Disk, body: Uint8Array): string {
  return `crc ${disk.crc32(body, 0, 0, body.length).toString(16).padStart(crcDigits, "0")}\n`;
}

/** The length of the manifest with which these bytes begin. */
export function manifestLength(bytes: Uint8Array): number {
  return readNarrow(bytes).indexOf("\ncrc ") + 1 + crcLineBytes;
}

/** Reads a manifest. If it has another format, only the format's number is returned, and `manifest` is null. */
export function decodeManifest(disk: Disk, bytes: Uint8Array): { format: number; manifest: Manifest | null } {
  const body = bytes.subarray(0, -crcLineBytes);
  if (readNarrow(bytes, body.length) !== crcLineOf(disk, body)) throw damaged(manifestName, 0, "its checksum is wrong");
  const lines = readNarrow(body).split("\n");
  const format = Number(field(lines, 1, "format"));
  if (lines[0] !== title || !Number.isSafeInteger(format)) throw damaged(manifestName, 0, "it is not a manifest");
  if (format < oldestManifestFormat || format > manifestFormat) return { format, manifest: null };
  const manifest: Manifest = {
    format,
    name: decodeURIComponent(field(lines, 2, "name")),
    salt: Number(field(lines, 3, "salt")),
    born: field(lines, 4, "born") === "1",
    meta: Uint8Array.fromHex(field(lines, 5, "meta")),
    ...extrasOf(lines.slice(6)),
  };
  return { format, manifest };
}

function extrasOf(lines: readonly string[]): Pick<Manifest, "restoredAs" | "backup"> {
  const valueOf = (key: string): string | undefined =>
    lines.find((line) => line.startsWith(`${key} `))?.slice(key.length + 1);
  const restoredAs = valueOf("restored");
  const [turn, wallMs] = (valueOf("backup") ?? "").split(" ").map(Number);
  return {
    ...(restoredAs === undefined ? {} : { restoredAs: decodeURIComponent(restoredAs) }),
    ...(turn === undefined || wallMs === undefined ? {} : { backup: { turn, wallMs } }),
  };
}

function field(lines: readonly string[], index: number, key: string): string {
  const line = lines[index];
  if (line === undefined || !line.startsWith(`${key} `))
    throw damaged(manifestName, 0, `there is no ${key} in line ${index + 1}`);
  return line.slice(key.length + 1);
}

function asciiBytes(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
