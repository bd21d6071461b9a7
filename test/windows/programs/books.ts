/** The app of the scenarios. Each entry is written into two books, which may be in different parts. */
import { app, list, ref, Service, type Messages } from "maceken";

export class Book extends Service {
  static readonly messages: Messages<Book> = {
    enter: true,
    copy: true,
    read: { readOnly: true },
    block: true,
  };
  static readonly lists = { all: list(({ entries }: Book) => ({ row: { count: entries.length } })) };
  readonly entries: string[] = [];
  readonly copies: string[] = [];
  /** Makes the log grow quickly, so that files are renamed and deleted. */
  filler = "";

  constructor(_book: string) {
    super();
  }
  async enter(entry: string, other: string, fillerBytes = 0): Promise<void> {
    this.entries.push(entry);
    this.filler = entry.padEnd(fillerBytes, ".");
    await ref(Book, other).copy(entry);
  }
  copy(entry: string): void {
    this.copies.push(entry);
  }
  read(): { entries: string[]; copies: string[] } {
    return { entries: this.entries, copies: this.copies };
  }
  /** Windows has no signal that pauses a process. */
  block(): void {
    console.log("blocked");
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  }
}

export default app({ version: 1 }).keyed("books/:book", Book);
