/**
 * `direct`, unique lists and compound orders: the uses that must compile and, marked, those that must not. Compiled by contract.test.ts in
 * a project that has maceken installed, and never run.
 */
import { app, direct, isRejection, list, type List, type Messages, ref, Service, watch } from "maceken";

type Same<A, B> = (<X>() => X extends A ? 1 : 2) extends <X>() => X extends B ? 1 : 2 ? true : false;
declare function is<Wanted>(): <Found>(found: Found, ...same: Same<Found, Wanted> extends true ? [] : [never]) => void;

// The classes call each other and themselves, and no method has a return type.
export class Shelf extends Service {
  static readonly messages: Messages<Shelf> = { grow: true, label: { readOnly: true }, books: { readOnly: true } };
  readonly id: string;
  pages = 0;

  constructor(id: string) {
    super();
    this.id = id;
  }
  grow(pages: number) {
    this.pages += pages;
  }
  label() {
    return { shelf: this.id, pages: this.pages };
  }
  books(authors: string[], offset: number) {
    const { rows } = Book.lists.byAuthor.anyOf(authors.map((author) => [author])).page({ offset, reverse: true });
    return rows.map((id) => direct(Book, this.id, id).show());
  }
}

export class Book extends Service {
  static readonly messages: Messages<Book> = {
    write: { creates: true },
    copy: true,
    show: { readOnly: true },
    lend: true,
    forward: true,
    reserve: true,
  };
  static readonly lists = {
    byIsbn: list((book: Book) => (book.isbn === "" ? undefined : { group: [book.isbn], row: book.id }), {
      unique: true,
    }),
    byAuthor: list((book: Book) => ({ group: [book.author], order: book.printed, row: book.id })),
    bySize: list((book: Book) => ({ order: book.pages, row: { id: book.id } })),
    ranking: list((book: Book) => ({ order: [-book.pages, book.author, book.printed], row: book.id }), {
      global: true,
    }),
  };
  static readonly aspects = [
    watch(
      (book: Book) => book.pages,
      (book, before) => direct(Shelf, book.shelf).grow(book.pages - before),
    ),
  ];
  readonly shelf: string;
  readonly id: string;
  readonly printed = new Date(this.turn.now());
  author = "";
  isbn = "";
  pages = 0;

  constructor(shelf: string, id: string) {
    super();
    this.shelf = shelf;
    this.id = id;
  }
  write(isbn: string, pages: number) {
    this.isbn = isbn;
    this.pages = pages;
  }
  copy(id: string) {
    try {
      direct(Book, this.shelf, id).write(this.isbn, this.pages);
    } catch (error) {
      if (!isRejection(error, "MK_NOT_UNIQUE")) throw error;
    }
    return direct(Book, this.shelf, id).show();
  }
  show() {
    return { printed: this.printed, place: direct(Shelf, this.shelf).label() };
  }
  async lend() {
    await this.turn.sleep("14 d");
  }
  forward() {
    return ref(Shelf, this.shelf).grow(1);
  }
  reserve() {
    return this.turn.event<number>();
  }
}

export const library = app({ version: 1, parts: false })
  .keyed("shelves/:shelf", Shelf)
  .keyed("shelves/:shelf/books/:id", Book);

export function uses() {
  const book = direct(Book, "s", "b");
  is<{ printed: Date; place: { shelf: string; pages: number } }[]>()(direct(Shelf, "s").books([], 0));
  is<number>()(book.copy("c").place.pages);
  is<string[]>()(Book.lists.byAuthor("ann").page({ from: new Date(), until: "cursor" }).rows);
  Book.lists.ranking().page({ from: [-100], below: [0, "m"] });
  Book.lists.ranking().pages({ from: [0, "a", new Date()] });
  const asReleased: List<[], number, { id: string }> = Book.lists.bySize;

  // @ts-expect-error an async message
  book.lend();
  // @ts-expect-error a message that returns a reply
  book.forward();
  // @ts-expect-error a message that defers its reply
  book.reserve();
  // @ts-expect-error a hook
  book.born();
  // @ts-expect-error too few parameters of the path
  direct(Book, "s");
  // @ts-expect-error a parameter that is no string
  direct(Book, "s", 1);
  // @ts-expect-error an argument of another type
  book.write("isbn", "many");
  // @ts-expect-error a property that the join does not return
  direct(Shelf, "s").books([], 0)[0]?.place.room;
  // @ts-expect-error a bound that is no prefix of the order
  Book.lists.ranking().page({ from: ["ann"] });
  // @ts-expect-error a bound of another type than the order
  Book.lists.byAuthor("ann").page({ from: "2020" });
  // @ts-expect-error groups that are not arrays
  Book.lists.byAuthor.anyOf(["ann"]);
  // @ts-expect-error only a single page has an offset
  Book.lists.bySize().pages({ offset: 1 });
  // @ts-expect-error the number of parts belongs to the node
  app({ version: 1, parts: 4 });
  return asReleased;
}
