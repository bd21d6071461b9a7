/**
 * Finds out which node has written a *line*, a folder of an archive. The folder's name does not say so, because two nodes may
 * have the same name. But in the archives of all releases, the first chunk of each snapshot begins with the node's manifest.
 */
import { MaceKenError } from "../base/error.ts";
import { nameOfPart } from "../base/part.ts";
import type { KernelView } from "../kernel/kernel-view.ts";
import { NodeDisk } from "../log/disk/disk-node.ts";
import { decodeManifest, type Manifest, manifestLength } from "../log/disk/manifest.ts";
import { type ArchiveLine, isFirstChunk, isSameIncarnation, isWrittenBy, type LineWriter } from "./archive-names.ts";
import type { ObjectStore, StoredObject } from "./object-store.ts";

export interface LineOwner {
  /**
   * Equal for the lines of one node, also across restores. Undefined if no snapshot was begun, or if the manifests are in cold
   * storage. An incarnation whose manifests are damaged or forbidden counts as a node of its own.
   */
  readonly owner: string | undefined;
  /** The fingerprint of the TLS key, if it is known. */
  readonly key?: string;
  /** Whether the store has moved the manifests to a class from which they cannot be read, such as Glacier. */
  readonly isCold?: boolean;
}

export type OwnedLine = ArchiveLine & LineOwner;

const maxManifestBytes = 2_048;
/** The errors of S3 and of file systems for an object that is forbidden or empty, and for a folder that is none. */
const lastingFailures = /\b(?:AccessDenied|InvalidRange|EACCES|EPERM|ENOTDIR|EISDIR)\b/;

/**
 * A restore keeps the salt and the TLS key, except that it gives new keys to the parts above 0. The salt also tells a node from
 * an empty one that was given its key.
 */
export function ownerIn({ name, salt, meta }: Manifest): LineOwner {
  const key = String.fromCharCode(...meta);
  return { owner: /\.[1-9]\d?$/.test(name) ? `${salt}` : `${salt} ${key}`, key };
}

/** Reads one manifest for each incarnation. A line that can never be read may be of no concern. Errors: MK_ARCHIVE_UNAVAILABLE for a passing failure. */
export async function withOwners(store: ObjectStore, lines: readonly ArchiveLine[]): Promise<OwnedLine[]> {
  const owned: OwnedLine[] = [];
  for (const line of lines) {
    const isSibling = (each: ArchiveLine): boolean => isSameIncarnation(each, line);
    owned.push({ ...(owned.find(isSibling) ?? (await readOwner(store, lines.filter(isSibling)))), ...line });
  }
  return owned;
}

/** A part as another part knows it. Both texts are empty until they have met, and the key stays so without TLS. */
export interface KnownPart extends LineWriter {
  readonly key: string;
}

/** Returns all parts of the node, as the part with this kernel knows them. */
export function knownParts({ state, channels }: KernelView, node: string): KnownPart[] {
  return Array.from({ length: state.part?.count ?? 1 }, (_, index) => {
    const name = nameOfPart(node, index);
    const { incarnation = "", key = "" } =
      index === state.part?.index ? { incarnation: state.incarnation } : (channels.get(name) ?? {});
    return { name, incarnation, key };
  });
}

/** The incarnation alone would not do, because restored parts know each other by other incarnations than their lines have. */
export function lastLineOf(part: KnownPart, lines: readonly OwnedLine[]): OwnedLine | undefined {
  return lines.findLast((line) => isWrittenBy(line, part) || line.key === part.key);
}

/** `lines` are those of one incarnation. */
async function readOwner(store: ObjectStore, lines: readonly ArchiveLine[]): Promise<LineOwner> {
  let found: LineOwner = { owner: undefined };
  for (const { folder, incarnation } of lines.toReversed()) {
    const noteFailure = (error: unknown): undefined => {
      if (!(error instanceof MaceKenError)) throw error;
      const { name, code } = (error.cause ?? {}) as NodeJS.ErrnoException;
      if (name === "InvalidObjectState") found = { owner: undefined, isCold: true };
      else if (error.code === "MK_ARCHIVE_UNAVAILABLE" && !lastingFailures.test(`${name} ${code}`)) throw error;
    };
    const chunks = await store.list(folder, "part-").catch(noteFailure);
    if (chunks?.length !== 0 && !found.isCold) found = { owner: `unknown ${incarnation}` };
    for (const chunk of chunks?.filter(isFirstChunk).reverse() ?? []) {
      const manifest = await manifestIn(store, folder, chunk).catch(noteFailure);
      if (manifest) return ownerIn(manifest);
    }
  }
  return found;
}

/** The manifest has its own checksum, so the rest of the chunk is not read. */
async function manifestIn(store: ObjectStore, folder: string, { name }: StoredObject): Promise<Manifest | null> {
  const bytes = (await store.get(folder, name, maxManifestBytes)) ?? new Uint8Array(0);
  return decodeManifest(new NodeDisk(), bytes.subarray(0, manifestLength(bytes.subarray(0, maxManifestBytes))))
    .manifest;
}
