/** Kinds of values whose size after a start is compared with the estimate, and with their size before. */
import { ref, type Service } from "maceken";

class Order {
  status = "open";
  total = 12.5;
  readonly lines: number[] = [];
  readonly id: number;

  constructor(id: number) {
    this.id = id;
  }
}

class Secret {
  readonly #id: number;
  readonly #other = 1;

  constructor(id: number) {
    this.#id = id;
  }

  get sum(): number {
    return this.#id + this.#other;
  }
}

class Index extends Map {}

const range = (length: number): number[] => Array.from({ length }, (_, i) => i);
/** Like the body of a request, so that the engine has no rope or slice. */
const parsed = <T>(value: T): T => JSON.parse(JSON.stringify(value));
const record = (fields: number) => (i: number) => parsed(Object.fromEntries(range(fields).map((at) => [`f${at}`, i])));
const terms = parsed("The buyer agrees. ".repeat(20));
const prompts = range(50).map((i) => parsed(`Du hilfst Kundin ${i} – ${terms}`));

export const shapes: Readonly<Record<string, (i: number) => unknown>> = {
  "empty objects": () => ({}),
  "objects of 3 fields": record(3),
  "objects of 8 fields": record(8),
  "objects of 14 fields": record(14),
  "objects of 40 fields": record(40),
  "objects of 60 fields": record(60),
  "instances of 30 fields": (i) => Object.assign(new Order(i), record(26)(i)),
  "instances of 60 fields": (i) => Object.assign(new Order(i), record(56)(i)),
  "private instances of 20 fields": (i) => Object.assign(new Secret(i), record(18)(i)),
  instances: (i) => new Order(i),
  "instances with private fields": (i) => new Secret(i),
  "frozen objects": (i) => Object.freeze({ id: i, at: 1 }),
  "objects without a prototype": (i) => Object.assign(Object.create(null), { id: i, at: 1 }),
  "objects with keys of their own": (i) => parsed({ [`user ${i}`]: 1, [`group ${i}`]: 2 }),
  "objects with numbers as keys": (i) => parsed({ [i]: 1, [i + 5_000]: 2 }),
  "empty arrays": () => [],
  pairs: (i) => [i, i],
  "arrays of 30 integers": () => parsed(range(30)),
  "arrays of 100 fractions": (i) => parsed(range(100).map((at) => i + at / 7)),
  timestamps: (i) => ({ at: 1.8e12 + i }),
  "empty Maps": () => new Map(),
  "Maps of 20 entries": () => new Map(range(20).map((at) => [at, at])),
  "Maps of a subclass": () => new Index(),
  "Sets of 3 entries": () => new Set(range(3)),
  "Sets of 50 entries": () => new Set(range(50)),
  dates: (i) => new Date(1.8e12 + i),
  "regular expressions": () => /a+b/g,
  errors: (i) => new Error(`error ${i}`),
  "short typed arrays": () => new Uint8Array(16),
  bigints: (i) => BigInt(i) << 70n,
  refs: (i) => ref<Service>(`shop/customer-${i}`),
  "short strings": (i) => parsed(`customer number ${i}`),
  "long strings": (i) => parsed(`${i} ${terms}`),
  "wide strings": (i) => parsed(`${i} – ${terms}`),
  "one short string": () => "open",
  "one long string": () => terms,
  "fifty long strings": (i) => prompts[i % 50],
  "slices of one string": (i) => prompts[i % 50]!.slice(i % 97, 200 + (i % 101)),
};
