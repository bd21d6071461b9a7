/** Writes one ascending stream of entries into several sorted files, for a tool. Errors: those of a disk, as MK_LOG_… errors. */
import type { SortedFileId, SortedFileSize } from "../../base/sorted-files.ts";
import { closeFile, pathIn, type Disk, type DiskFile } from "../disk/disk.ts";
import { sortedName } from "../disk/file-names.ts";
import { withLogErrors } from "../disk/log-error.ts";
import { SortedFileWriter } from "./sorted-writer.ts";

interface OpenFile {
  readonly id: SortedFileId;
  readonly file: DiskFile;
  readonly writer: SortedFileWriter;
}

export class SortedSplitter {
  readonly #disk: Disk;
  readonly #placeOf: (output: number) => { readonly directory: string; readonly id: SortedFileId };
  readonly #open = new Map<number, OpenFile>();

  /** `placeOf` is called once for each output, at its first entry. */
  constructor(disk: Disk, placeOf: (output: number) => { readonly directory: string; readonly id: SortedFileId }) {
    this.#disk = disk;
    this.#placeOf = placeOf;
  }

  add(output: number, key: string, value: Uint8Array): void {
    withLogErrors(() => {
      const { writer } = this.#open.get(output) ?? this.#create(output);
      for (const _ of writer.addAll([[key, value]]));
    });
  }

  #create(output: number): OpenFile {
    const { directory, id } = this.#placeOf(output);
    this.#disk.makeDirectory(directory);
    const file = this.#disk.create(pathIn(directory, sortedName(id.number)));
    const open = { id, file, writer: new SortedFileWriter(this.#disk, file, id.salt) };
    this.#open.set(output, open);
    return open;
  }

  /** Completes the file of an output, without syncing it. Undefined if the output has got no entry. */
  finish(output: number): (SortedFileId & SortedFileSize) | undefined {
    const open = this.#open.get(output);
    return open && { ...open.id, ...withLogErrors(() => open.writer.finish()) };
  }

  close(): void {
    for (const { file } of this.#open.values()) closeFile(this.#disk, file);
    this.#open.clear();
  }
}
