/**
 * The blocks of a file that is read from front to back, by a merge or a tool. It reads ahead into one buffer, and bypasses the
 * block cache, whose content is worth more.
 */
import type { SortedFileId } from "../../base/sorted-files.ts";
import type { Disk } from "../disk/disk.ts";
import type { BlockSource, BlockView } from "./file-cursor.ts";
import { checksumBytes, chunksOf, readFooter, valueChunkBytes, type FilePointer } from "./file-format.ts";
import { SortedFile } from "./sorted-file.ts";

const readAheadBytes = 64 * 1024;

/** It serves one cursor, because each data block replaces the one before it. */
export class SequentialFile implements BlockSource {
  readonly file: SortedFile;
  readonly #disk: Disk;
  #top: Uint8Array | undefined;
  #buffer = new Uint8Array(0);
  /** The part of the buffer that is filled, and its position in the file. */
  #window = this.#buffer;
  #windowPosition = 0;

  constructor(disk: Disk, directory: string, id: SortedFileId) {
    this.file = new SortedFile(disk, directory, id);
    this.#disk = disk;
  }

  top(): Uint8Array {
    const { file } = this;
    this.#top ??= file.read(readFooter(file.read(file.footer)).top);
    return this.#top;
  }

  index(pointer: FilePointer): BlockView {
    return { bytes: this.file.read(pointer), isEvicted: false };
  }

  data(pointer: FilePointer): BlockView {
    const { position } = pointer;
    const length = pointer.length + checksumBytes;
    if (position < this.#windowPosition || position + length > this.#windowPosition + this.#window.length) {
      const wanted = Math.max(length, Math.min(readAheadBytes, this.file.sizeBytes));
      if (this.#buffer.length < wanted) this.#buffer = new Uint8Array(wanted);
      this.#window = this.#buffer.subarray(0, this.#disk.read(this.file.open(), position, this.#buffer));
      this.#windowPosition = position;
    }
    return {
      bytes: this.file.check(pointer, this.#window.subarray(position - this.#windowPosition)),
      isEvicted: false,
    };
  }

  /** The chunks of a long value. Each is valid until the next one is read. */
  *chunks(pointer: FilePointer): Generator<Uint8Array, void> {
    const buffer = new Uint8Array(Math.min(pointer.length, valueChunkBytes) + checksumBytes);
    for (const chunk of chunksOf(pointer)) yield this.file.read(chunk, buffer);
  }
}
