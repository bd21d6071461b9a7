/** A key whose first message makes one change and nothing else, so that only this change can be the reason to keep the key. */
import { Service } from "#maceken/index.js";

class Open {}
class Paid {}

interface Change {
  make(cell: Cell): void;
  isMade(cell: Cell): boolean;
}

const replaced = (
  field: "state" | "pattern" | "items" | "bytes" | "date",
  value: () => any,
  isMade: (value: any) => boolean,
): Change => ({
  make: (cell) => void Object.assign(cell, { [field]: value() }),
  isMade: (cell) => isMade(cell[field]),
});

export const changes: Readonly<Record<string, Change>> = {
  "another class": replaced(
    "state",
    () => new Paid(),
    (state) => state instanceof Paid,
  ),
  "another pattern": replaced(
    "pattern",
    () => /b/,
    (pattern) => pattern.source === "b",
  ),
  "other flags": replaced(
    "pattern",
    () => /a/i,
    (pattern) => pattern.ignoreCase,
  ),
  "a Set for an array": replaced(
    "items",
    () => new Set(),
    (items) => items instanceof Set,
  ),
  "an object for an array": replaced(
    "items",
    () => ({}),
    (items) => !Array.isArray(items),
  ),
  "another view of bytes": replaced(
    "bytes",
    () => new Int8Array(2),
    (bytes) => bytes instanceof Int8Array,
  ),
  "a frozen array": { make: ({ items }) => void Object.freeze(items), isMade: ({ items }) => Object.isFrozen(items) },
  "a longer array": { make: ({ items }) => void items.push(1), isMade: ({ items }) => items.length === 1 },
  "a later date": { make: ({ date }) => void date.setTime(1), isMade: ({ date }) => date.getTime() === 1 },
  "a byte": { make: ({ bytes }) => void bytes.fill(1), isMade: ({ bytes }) => bytes[0] === 1 },
};

export class Cell extends Service {
  static readonly messages = { change: true, has: { readOnly: true } } as const;
  state = new Open();
  pattern = /a/;
  items: number[] = [];
  bytes = new Uint8Array(2);
  date = new Date(0);

  constructor(_org: string, _id: string) {
    super();
  }
  change(name: string) {
    changes[name]!.make(this);
  }
  has(name: string): boolean {
    return changes[name]!.isMade(this);
  }
}
