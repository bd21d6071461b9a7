/** The inputs of the five transactions (clauses 2.4 to 2.8 of TPC-C). They are the same in every run. */
import { districtCount, type Size } from "./population.ts";
import { lastName, RandomValues } from "./random-values.ts";

export interface WantedItem {
  item: number;
  /** The warehouse that supplies the item. */
  readonly supply: number;
  readonly quantity: number;
}

/** A customer's number or last name. */
export type Who = number | string;

interface Arguments {
  newOrder: [d: number, c: number, wanted: WantedItem[]];
  payment: [d: number, cw: number, cd: number, who: Who, amount: number];
  orderStatus: [d: number, who: Who];
  delivery: [carrier: number];
  stockLevel: [d: number, threshold: number];
}

type TransactionType = keyof Arguments;

export type Transaction = {
  [T in TransactionType]: {
    readonly type: T;
    readonly w: number;
    readonly args: Arguments[T];
    readonly rollsBack?: boolean;
  };
}[TransactionType];

/** An implementation of the five transactions. */
export type Handlers = { readonly [T in TransactionType]: (w: number, ...args: Arguments[T]) => Promise<unknown> };

const seed = 0xd5656197;
const percentages: readonly (readonly [TransactionType, number])[] = [
  ["newOrder", 45],
  ["payment", 43],
  ["orderStatus", 4],
  ["delivery", 4],
  ["stockLevel", 4],
];
const fullDeck = percentages.flatMap(([type, count]) => Array<TransactionType>(count).fill(type));

export class Inputs {
  readonly #size: Size;
  readonly #random = new RandomValues(seed);
  /** The types are dealt from a shuffled deck (clause 5.2.4.2), so every hundred transactions have the exact mix. */
  #deck: TransactionType[] = [];

  constructor(size: Size) {
    this.#size = size;
  }

  next(): Transaction {
    const random = this.#random;
    if (this.#deck.length === 0) this.#deck = random.shuffled(fullDeck);
    const type = this.#deck.pop()!;
    const w = random.int(1, this.#size.warehouses);
    const d = random.int(1, districtCount);
    switch (type) {
      case "newOrder":
        return this.#newOrder(w, d);
      case "payment":
        return this.#payment(w, d);
      case "orderStatus":
        return { type, w, args: [d, this.#who()] };
      case "delivery":
        return { type, w, args: [random.int(1, 10)] };
      case "stockLevel":
        return { type, w, args: [d, random.int(10, 20)] };
    }
  }

  #newOrder(w: number, d: number): Transaction {
    const random = this.#random;
    const { items } = this.#size;
    const wanted = Array.from({ length: random.int(5, 15) }, () => ({
      item: random.nonUniform(8191, 7911, 1, items),
      supply: random.int(1, 100) === 1 ? this.#otherWarehouse(w) : w,
      quantity: random.int(1, 10),
    }));
    // In this order, PostgreSQL's locks cannot form a cycle.
    wanted.sort((a, b) => a.supply - b.supply || a.item - b.item);
    const rollsBack = random.int(1, 100) === 1;
    if (rollsBack) wanted.at(-1)!.item = items + 1;
    return { type: "newOrder", w, args: [d, this.#customer(), wanted], rollsBack };
  }

  #payment(w: number, d: number): Transaction {
    const random = this.#random;
    const isRemote = this.#size.warehouses > 1 && random.int(1, 100) > 85;
    const cw = isRemote ? this.#otherWarehouse(w) : w;
    const cd = isRemote ? random.int(1, districtCount) : d;
    return { type: "payment", w, args: [d, cw, cd, this.#who(), random.int(100, 500_000)] };
  }

  #otherWarehouse(w: number): number {
    const { warehouses } = this.#size;
    return warehouses === 1 ? w : ((w + this.#random.int(0, warehouses - 2)) % warehouses) + 1;
  }

  #customer(): number {
    return this.#random.nonUniform(1023, 259, 1, this.#size.customers);
  }

  #who(): Who {
    const isByName = this.#random.int(1, 100) <= 60;
    return isByName ? lastName(this.#random.nonUniform(255, 223, 0, this.#size.names - 1)) : this.#customer();
  }
}
