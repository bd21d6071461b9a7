/**
 * The interface of the storage behind an archive: folders with objects that are written once and read as a whole. The
 * name of each object ends in a checksum of its content, so that a reader detects any change.
 */
import { MaceKenError, messageOf } from "../base/error.ts";
import { NodeDisk } from "../log/disk/disk-node.ts";

export interface StoredObject {
  readonly name: string;
  readonly bytes: number;
}

/** All errors are MK_ARCHIVE_UNAVAILABLE. */
export interface ObjectStore {
  /** The store's location, as shown in messages. */
  readonly shown: string;
  folders(): Promise<string[]>;
  makeFolder(folder: string): Promise<void>;
  /** Objects whose names begin with `prefix` and come after `after`, in the order of their names. */
  list(folder: string, prefix: string, after?: string): Promise<StoredObject[]>;
  /** The object is durable when the promise resolves. An object of the same name is replaced. */
  put(folder: string, name: string, bytes: Uint8Array): Promise<void>;
  /** Returns undefined if there is no such object. */
  get(folder: string, name: string): Promise<Uint8Array | undefined>;
  /** Returns "hidden" if a versioned store keeps the object as an old version, which still takes space. */
  remove(folder: string, name: string): Promise<"hidden" | void>;
  /** Removes what killed processes have left half written, and the folder if nothing else is in it. */
  tidy(folder: string): Promise<void>;
}

export function archiveUnavailable(shown: string, error: unknown, why = messageOf(error)): MaceKenError {
  return new MaceKenError("MK_ARCHIVE_UNAVAILABLE", `the archive in ${shown} cannot be used: ${why}`, { cause: error });
}

export function archiveDamaged(what: string): MaceKenError {
  return new MaceKenError("MK_ARCHIVE_DAMAGED", what);
}

const disk = new NodeDisk();

function checksum(bytes: Uint8Array): string {
  return disk.crc32(bytes, 0, 0, bytes.length).toString(16).padStart(8, "0");
}

/** Stores the bytes under this name with their checksum appended. Returns the full name. */
export async function putChecked(store: ObjectStore, folder: string, name: string, bytes: Uint8Array): Promise<string> {
  const whole = `${name}-${checksum(bytes)}`;
  await store.put(folder, whole, bytes);
  return whole;
}

/** Errors: MK_ARCHIVE_DAMAGED if the object is missing or is not as it was written. */
export async function getChecked(store: ObjectStore, folder: string, name: string): Promise<Uint8Array> {
  const bytes = await store.get(folder, name);
  if (bytes === undefined) throw archiveDamaged(`${folder}/${name} is missing in the archive in ${store.shown}`);
  if (!name.endsWith(`-${checksum(bytes)}`))
    throw archiveDamaged(
      `${folder}/${name} in the archive in ${store.shown} is damaged: it has ${bytes.length} bytes, and their checksum is wrong`,
    );
  return bytes;
}
