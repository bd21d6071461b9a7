/** Identifies a sorted file without a state that lists it, for the archive. */
import type { Disk, DiskFile } from "../disk/disk.ts";
import { getU32 } from "../format/group-format.ts";
import { blockChecksum, checksumBytes, footerBytes, footerSaltAt } from "../sorted/file-format.ts";

export interface PeekedFile {
  readonly salt: number;
  /** False while the file is being written, and if its writer has died. */
  readonly isComplete: boolean;
}

/** Returns undefined if too little of the file is written. Throws DiskErrors. */
export function peekSortedFile(disk: Disk, file: DiskFile): PeekedFile | undefined {
  const salt = saltInBlock(disk, file, disk.size(file) - footerBytes - checksumBytes, footerBytes, footerSaltAt);
  return salt === undefined ? undefined : { salt, isComplete: true };
}

/** Returns undefined unless there is a block whose checksum fits the salt that it contains. */
function saltInBlock(disk: Disk, file: DiskFile, position: number, length: number, saltAt: number): number | undefined {
  const bytes = new Uint8Array(length + checksumBytes);
  if (position < 0 || disk.read(file, position, bytes) < bytes.length) return undefined;
  const salt = getU32(bytes, saltAt);
  return getU32(bytes, length) === blockChecksum(disk, salt, position, bytes.subarray(0, length)) ? salt : undefined;
}
