/** A doubly linked list whose items hold their own links (intrusive), so that any of them is removed in constant time. */
export interface Linked<T> {
  previous: T | undefined;
  next: T | undefined;
}

export class LinkedList<T extends Linked<T>> {
  first: T | undefined = undefined;
  last: T | undefined = undefined;

  /** Ask only about an item that can be in no other list. */
  has(item: T): boolean {
    return item.previous !== undefined || item === this.first;
  }

  push(item: T): void {
    this.#join(this.last, item);
    this.#join(item, undefined);
  }

  remove(item: T): void {
    this.#join(item.previous, item.next);
    item.previous = undefined;
    item.next = undefined;
  }

  /** A loop over the list may remove the current item, but no later one. */
  *[Symbol.iterator](): Iterator<T> {
    for (let item = this.first; item !== undefined;) {
      const { next } = item;
      yield item;
      item = next;
    }
  }

  #join(previous: T | undefined, next: T | undefined): void {
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.last = previous;
    else next.previous = previous;
  }
}
