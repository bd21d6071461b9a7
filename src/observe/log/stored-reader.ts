/**
 * Reads the sorted files for a state that was loaded from a directory. The log may show an earlier turn whose files are no
 * longer there as they were. Only a read of these files is refused then, so the rest of that state can still be examined.
 */
import { MaceKenError } from "../../base/error.ts";
import type { KeyRange, SortedFileId, SortedReader } from "../../base/sorted-files.ts";
import type { PinningDisk } from "../../log/disk/pinning-disk-node.ts";
import { filteredAtTurn } from "../../log/reading/live-entries.ts";
import { SortedFiles } from "../../log/sorted/sorted-files.ts";

export class StoredReader implements SortedReader {
  readonly #disk: PinningDisk;
  readonly #directory: string;
  readonly #files: SortedFiles;
  #refusal: MaceKenError | undefined;

  constructor(disk: PinningDisk, directory: string) {
    this.#disk = disk;
    this.#directory = directory;
    this.#files = new SortedFiles(disk, directory, { defers: () => false });
  }

  /** Call it if the state is that after an earlier `turn`, with the files that it lists. */
  showsPast(turn: number, listed: readonly SortedFileId[]): void {
    if (listed.length === 0) return;
    const filteredAt = filteredAtTurn(this.#disk, this.#directory);
    let why: string;
    if (turn < filteredAt) why = `a backup has kept only those of turn ${filteredAt}`;
    else if (listed.some(({ number }) => this.#disk.pinnedBytes(this.#directory, number) === undefined))
      why = "the node has merged their files since";
    else return;
    this.#refusal = new MaceKenError("MK_USAGE", `the log no longer has the sleeping keys of turn ${turn}: ${why}`, {
      remedy: `Choose a later turn, or read what has changed in the key's history or its turns. If the node has an archive, restore that turn into a new directory, and read it there: \`maceken restore ARCHIVE DIR --at ${turn}\`.`,
    });
  }

  get(files: readonly SortedFileId[], key: string): Uint8Array | undefined {
    if (this.#refusal !== undefined) throw this.#refusal;
    return this.#files.get(files, key, false);
  }

  scan(files: readonly SortedFileId[], range: KeyRange): Iterable<[key: string, value: Uint8Array]> {
    if (this.#refusal !== undefined) throw this.#refusal;
    return this.#files.scan(files, range, false);
  }

  close(): void {
    this.#files.close();
    this.#disk.unpin();
  }
}
