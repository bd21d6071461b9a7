/**
 * Checks a dump against the consistency conditions of TPC-C (clause 3.3.2), and against what the client was told before the crash. This
 * file imports nothing, so that it cannot share a mistake with a system. In a dump, the row with the number 1 is the first of its array.
 */

export interface WarehouseDump {
  ytd: number;
  districts: DistrictDump[];
  history: Payment[];
  stock: { quantity: number; ytd: number; orders: number }[];
}

export interface DistrictDump {
  ytd: number;
  /** The number that the next order will get. */
  next: number;
  customers: { balance: number; ytd: number; payments: number; deliveries: number }[];
  orders: Map<number, OrderDump>;
  /** The numbers of the undelivered orders, in ascending order. */
  newOrders: number[];
  /** What a node's list says of some customers. It is empty for PostgreSQL. */
  ordersByCustomer: [c: number, orders: number[]][];
}

export interface OrderDump {
  c: number;
  carrier: number | null;
  count: number;
  lines: [item: number, supply: number, quantity: number, amount: number, isDelivered: boolean][];
}

export interface Payment {
  d: number;
  cw: number;
  cd: number;
  c: number;
  amount: number;
}

/** The writes that a system has confirmed to the client. */
export interface Receipts {
  readonly orders: { w: number; d: number; o: number; c: number; amount: number }[];
  readonly payments: (Payment & { w: number })[];
  readonly deliveries: { w: number; d: number; o: number; carrier: number }[];
  /** The number of requests that were open at the crash. Each may or may not have run. */
  unanswered: number;
}

/** What each district was loaded with. Each customer had one order and one payment. */
interface Loaded {
  readonly customers: number;
  readonly delivered: number;
}

type Dump = readonly WarehouseDump[];
type Check = (condition: string, holds: boolean, where: string) => void;

/** Returns the violated conditions, each with the first place at which it is violated. */
export function judge(dump: Dump, loaded: Loaded, receipts: Receipts): Map<string, string> {
  const violations = new Map<string, string>();
  const check: Check = (condition, holds, where) => {
    if (!holds && !violations.has(condition)) violations.set(condition, where);
  };
  checkTotals(check, dump);
  for (const [id, district] of districtsOf(dump)) checkOrders(check, id, district, loaded);
  checkCustomers(check, dump);
  checkStock(check, dump, loaded);
  checkReceipts(check, dump, receipts);
  checkNumberOfWrites(check, dump, loaded, receipts);
  return violations;
}

function checkTotals(check: Check, dump: Dump): void {
  for (const [w, { ytd, districts, history }] of numbered(dump)) {
    check("condition 1", ytd === sum(districts, (district) => district.ytd), `warehouse ${w}`);
    check("condition 8", ytd === sum(history, (payment) => payment.amount), `warehouse ${w}`);
    for (const [d, district] of numbered(districts)) {
      const paid = sum(history, (payment) => (payment.d === d ? payment.amount : 0));
      check("condition 9", district.ytd === paid, `district ${w}-${d}`);
    }
  }
}

function checkOrders(check: Check, id: string, district: DistrictDump, loaded: Loaded): void {
  const { orders, newOrders } = district;
  const where = `district ${id}`;
  const undelivered = new Set(newOrders);
  const numbers = [...orders.keys()];
  const last = numbers.reduce((a, b) => Math.max(a, b), 0);
  check("condition 2", district.next - 1 === last && orders.size === last, where);
  if (newOrders.length > 0) {
    check("condition 2", newOrders.at(-1) === last, where);
    check("condition 3", newOrders.at(-1)! - newOrders[0]! + 1 === undelivered.size, where);
  }
  const lineCount = sum(orders.values(), (order) => order.lines.length);
  check("condition 4", sum(orders.values(), (order) => order.count) === lineCount, where);
  // As the specification states it, condition 11 holds only until the first delivery.
  const deliveries = sum(district.customers, (customer) => customer.deliveries);
  check("condition 11", orders.size - newOrders.length === loaded.delivered + deliveries, where);
  for (const [o, { carrier, count, lines }] of orders) {
    check("condition 5", (carrier === null) === undelivered.has(o), `order ${id}-${o}`);
    check("condition 6", count === lines.length, `order ${id}-${o}`);
    for (const [, , , , isDelivered] of lines)
      check("condition 7", isDelivered === (carrier !== null), `order ${id}-${o}`);
  }
  for (const [c, listed] of district.ordersByCustomer) {
    const expected = numbers.filter((o) => orders.get(o)!.c === c);
    check("lists match orders", listed.join() === expected.join(), `customer ${id}-${c}`);
  }
}

function checkCustomers(check: Check, dump: Dump): void {
  const paid = new Tally();
  for (const { history } of dump) for (const { cw, cd, c, amount } of history) paid.add(`${cw}-${cd}-${c}`, amount);
  for (const [districtId, { orders, customers }] of districtsOf(dump)) {
    const charged = new Tally();
    for (const { c, lines } of orders.values())
      for (const [, , , amount, isDelivered] of lines) if (isDelivered) charged.add(`${districtId}-${c}`, amount);
    for (const [c, { balance, ytd, payments }] of numbered(customers)) {
      const id = `${districtId}-${c}`;
      check("condition 10", balance === charged.of(id).total - paid.of(id).total, `customer ${id}`);
      check("condition 10", payments === paid.of(id).count, `customer ${id}`);
      check("condition 12", balance + ytd === charged.of(id).total, `customer ${id}`);
    }
  }
}

function checkStock(check: Check, dump: Dump, loaded: Loaded): void {
  const taken = new Tally();
  for (const { lines } of placedOrders(dump, loaded))
    for (const [item, supply, quantity] of lines) taken.add(`${supply}-${item}`, quantity);
  for (const [w, { stock }] of numbered(dump))
    for (const [item, { quantity, ytd, orders }] of numbered(stock)) {
      const { total, count } = taken.of(`${w}-${item}`);
      check("stock matches orders", ytd === total && orders === count, `stock ${w}-${item}`);
      check("stock is within its bounds", quantity >= 10 && quantity <= 100, `stock ${w}-${item}`);
    }
}

function checkReceipts(check: Check, dump: Dump, receipts: Receipts): void {
  const orderAt = (w: number, d: number, o: number): OrderDump | undefined =>
    dump[w - 1]?.districts[d - 1]?.orders.get(o);
  for (const { w, d, o, c, amount } of receipts.orders) {
    const order = orderAt(w, d, o);
    const exists = order?.c === c && sum(order.lines, ([, , , lineAmount]) => lineAmount) === amount;
    check("answered orders exist", exists, `order ${w}-${d}-${o}`);
  }
  for (const { w, d, o, carrier } of receipts.deliveries)
    check("answered deliveries exist", orderAt(w, d, o)?.carrier === carrier, `order ${w}-${d}-${o}`);

  // Payments have no number, so each receipt uses up one equal row of the history.
  const describe = (w: number, { d, cw, cd, c, amount }: Payment): string =>
    `payment of ${amount} by ${cw}-${cd}-${c} to ${w}-${d}`;
  const unused = new Tally();
  for (const [w, { history }] of numbered(dump)) for (const payment of history) unused.add(describe(w, payment), 1);
  for (const payment of receipts.payments) {
    const description = describe(payment.w, payment);
    unused.add(description, -1);
    check("answered payments exist", unused.of(description).total >= 0, description);
  }
}

function checkNumberOfWrites(check: Check, dump: Dump, loaded: Loaded, receipts: Receipts): void {
  const payments = sum(dump, ({ history, districts }) => history.length - loaded.customers * districts.length);
  const surplus = placedOrders(dump, loaded).length + payments - receipts.orders.length - receipts.payments.length;
  check("each write ran once", surplus >= 0 && surplus <= receipts.unanswered, `${surplus} more writes than answers`);
}

/** The orders that transactions have made, without those that were loaded. */
function placedOrders(dump: Dump, loaded: Loaded): OrderDump[] {
  const all = [...districtsOf(dump)].flatMap(([, { orders }]) => [...orders]);
  return all.filter(([o]) => o > loaded.customers).map(([, order]) => order);
}

function* districtsOf(dump: Dump): Generator<[id: string, district: DistrictDump]> {
  for (const [w, { districts }] of numbered(dump))
    for (const [d, district] of numbered(districts)) yield [`${w}-${d}`, district];
}

function numbered<T>(rows: readonly T[]): [number, T][] {
  return rows.map((row, i) => [i + 1, row]);
}

function sum<T>(rows: Iterable<T>, amountOf: (row: T) => number): number {
  return [...rows].reduce((total, row) => total + amountOf(row), 0);
}

/** The total and the number of the amounts for each id. */
class Tally {
  readonly #entries = new Map<string, { total: number; count: number }>();

  add(id: string, amount: number): void {
    const { total, count } = this.of(id);
    this.#entries.set(id, { total: total + amount, count: count + 1 });
  }

  of(id: string): { total: number; count: number } {
    return this.#entries.get(id) ?? { total: 0, count: 0 };
  }
}
