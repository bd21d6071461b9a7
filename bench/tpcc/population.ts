/** The rows with which every system starts (clause 4.3 of TPC-C). They are the same in every run. */
import { lastName, RandomValues } from "./random-values.ts";

export interface Size {
  readonly warehouses: number;
  readonly items: number;
  /** The customers of each district. Each starts with one order and one payment. */
  readonly customers: number;
  /** The different last names in each district. */
  readonly names: number;
  /** The orders of each district that are already delivered. */
  readonly delivered: number;
}

export type Table = "warehouse" | "item" | "stock" | "district" | "customer" | "history" | "orders";
export type Row = Readonly<Record<string, unknown>>;
type Entry = readonly [table: Table, w: number, id: number | string, row: Row];

/** Some rows of one table and one warehouse. The items go with the first warehouse. */
export interface Batch {
  readonly table: Table;
  readonly w: number;
  readonly rows: [id: string, row: Row][];
}

export const districtCount = 10;
const seed = 0xd5656194;
const loadedAt = 1_700_000_000_000;

/** A scale of 1 is the specification's size. */
export function sizeOf(scale: number, warehouses: number): Size {
  const customers = Math.max(30, Math.round(3000 * scale));
  return {
    warehouses,
    items: Math.round(100_000 * scale),
    customers,
    names: Math.min(1000, Math.round(customers / 3)),
    delivered: Math.round(customers * 0.7),
  };
}

export function oneTo(last: number): number[] {
  return Array.from({ length: last }, (_, i) => i + 1);
}

/** The warehouses come first, each in a batch of its own. */
export function* batchesOf(size: Size, maxRows: number): Generator<Batch, void> {
  const unfinished = new Map<string, Batch>();
  for (const [table, w, id, row] of entriesOf(size)) {
    const name = `${table} ${w}`;
    const batch = unfinished.get(name) ?? { table, w, rows: [] };
    unfinished.set(name, batch);
    batch.rows.push([`${id}`, row]);
    if (table !== "warehouse" && batch.rows.length < maxRows) continue;
    unfinished.delete(name);
    yield batch;
  }
  yield* unfinished.values();
}

function* entriesOf(size: Size): Generator<Entry> {
  const { warehouses, items, customers } = size;
  const random = new RandomValues(seed);
  const histories = customers * districtCount;
  for (const w of oneTo(warehouses)) yield ["warehouse", w, w, { ...place(random), ytd: histories * 1000, histories }];
  for (const i of oneTo(items)) yield ["item", 1, i, item(random)];
  for (const w of oneTo(warehouses)) {
    for (const i of oneTo(items)) yield ["stock", w, i, stock(random)];
    for (const d of oneTo(districtCount)) yield* entriesOfDistrict(random, size, w, d);
  }
}

function* entriesOfDistrict(random: RandomValues, size: Size, w: number, d: number): Generator<Entry> {
  const { items, customers, names, delivered } = size;
  yield ["district", w, d, { ...place(random), ytd: customers * 1000, next: customers + 1 }];
  for (const c of oneTo(customers)) yield ["customer", w, `${d}-${c}`, customer(random, names, d, c)];
  for (const c of oneTo(customers)) {
    const payment = { c, cd: d, cw: w, d, at: loadedAt, amount: 1000, data: random.text(12, 24) };
    yield ["history", w, (d - 1) * customers + c, payment];
  }
  const buyers = random.shuffled(oneTo(customers));
  for (const o of oneTo(customers)) {
    const isDelivered = o <= delivered;
    const lines = Array.from({ length: random.int(5, 15) }, () => ({
      item: random.int(1, items),
      supply: w,
      quantity: 5,
      amount: isDelivered ? 0 : random.int(1, 999_999),
      deliveredAt: isDelivered ? loadedAt : null,
      info: random.text(24),
    }));
    const carrier = isDelivered ? random.int(1, 10) : null;
    const order = { d, o, c: buyers[o - 1], at: loadedAt, carrier, count: lines.length, allLocal: true, lines };
    yield ["orders", w, `${d}-${o}`, order];
  }
}

function address(random: RandomValues): Row {
  return {
    street1: random.text(10, 20),
    street2: random.text(10, 20),
    city: random.text(10, 20),
    state: random.text(2),
    zip: `${random.digits(4)}11111`,
  };
}

/** The columns that warehouses and districts have in common. */
function place(random: RandomValues): Row {
  return { name: random.text(6, 10), ...address(random), tax: random.int(0, 2000) };
}

function item(random: RandomValues): Row {
  return {
    image: random.int(1, 10_000),
    name: random.text(14, 24),
    price: random.int(100, 10_000),
    data: description(random),
  };
}

function stock(random: RandomValues): Row {
  return {
    quantity: random.int(10, 100),
    infos: Array.from({ length: districtCount }, () => random.text(24)),
    ytd: 0,
    orders: 0,
    remotes: 0,
    data: description(random),
  };
}

/** One description in ten marks a branded product. */
function description(random: RandomValues): string {
  const mark = "ORIGINAL";
  const plain = random.text(26, 50);
  const at = random.int(0, plain.length - mark.length);
  return random.int(1, 10) === 1 ? `${plain.slice(0, at)}${mark}${plain.slice(at + mark.length)}` : plain;
}

function customer(random: RandomValues, names: number, d: number, c: number): Row {
  return {
    d,
    c,
    first: random.text(8, 16),
    middle: "OE",
    last: lastName(c <= names ? c - 1 : random.nonUniform(255, 157, 0, names - 1)),
    ...address(random),
    phone: random.digits(16),
    since: loadedAt,
    credit: random.int(1, 10) === 1 ? "BC" : "GC",
    limit: 5_000_000,
    discount: random.int(0, 5000),
    balance: -1000,
    ytd: 1000,
    payments: 1,
    deliveries: 0,
    data: random.text(300, 500),
  };
}
