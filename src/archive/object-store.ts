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
  /** Returns undefined if there is no such object. With `firstBytes`, a store may leave out what comes after that many. */
  get(folder: string, name: string, firstBytes?: number): Promise<Uint8Array | undefined>;
  /** Returns "hidden" if a versioned store keeps the object as an old version, which still takes space. */
  remove(folder: string, name: string): Promise<"hidden" | void>;
  /** Removes what killed processes have left half written, and the folder if nothing else is in it. */
  tidy(folder: string): Promise<void>;
}

/** Returns the store with other methods for reading. */
export function storeWith(store: ObjectStore, own: Partial<Pick<ObjectStore, "list" | "get">>): ObjectStore {
  return {
    shown: store.shown,
    folders: () => store.folders(),
    makeFolder: (folder) => store.makeFolder(folder),
    list: (folder, prefix, after) => store.list(folder, prefix, after),
    put: (folder, name, bytes) => store.put(folder, name, bytes),
    get: (folder, name, firstBytes) => store.get(folder, name, firstBytes),
    remove: (folder, name) => store.remove(folder, name),
    tidy: (folder) => store.tidy(folder),
    ...own,
  };
}

export function archiveUnavailable(shown: string, error: unknown, why = messageOf(error)): MaceKenError {
  return new MaceKenError("MK_ARCHIVE_UNAVAILABLE", `the archive in ${shown} cannot be used: ${why}`, { cause: error });
}

/** `object` is `FOLDER/NAME`, if the damage is that of one object. */
export function archiveDamaged(what: string, object?: string): MaceKenError {
  return new MaceKenError("MK_ARCHIVE_DAMAGED", what, object === undefined ? {} : { details: { object } });
}

/** Returns the error that says what is wrong with the data that `check` reads, or undefined. Throws all other errors. */
export async function problemOf(check: () => unknown): Promise<MaceKenError | undefined> {
  try {
    await check();
    return undefined;
  } catch (error) {
    if (!(error instanceof MaceKenError) || error.code === "MK_ARCHIVE_UNAVAILABLE") throw error;
    return error;
  }
}

const disk = new NodeDisk();

function checksum(bytes: Uint8Array): string {
  return disk.crc32(bytes, 0, 0, bytes.length).toString(16).padStart(8, "0");
}

/** Whether these are the bytes of the object with this name. */
export function isContentOf(name: string, bytes: Uint8Array): boolean {
  return name.endsWith(`-${checksum(bytes)}`);
}

export function objectMissing(store: ObjectStore, folder: string, name: string): MaceKenError {
  return archiveDamaged(`${folder}/${name} is missing in the archive in ${store.shown}`, `${folder}/${name}`);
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
  if (bytes === undefined) throw objectMissing(store, folder, name);
  if (!isContentOf(name, bytes))
    throw archiveDamaged(
      `${folder}/${name} in the archive in ${store.shown} is damaged: it has ${bytes.length} bytes, and their checksum is wrong`,
      `${folder}/${name}`,
    );
  return bytes;
}
