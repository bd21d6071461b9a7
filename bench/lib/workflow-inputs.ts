/** The inputs of the workflows, and what every system must answer and hold. It shares no code with the steps. */
import assert from "node:assert/strict";

export const workflowsUnderWay = 100;
export const stepsPerWorkflow = 3;
export const shops: readonly string[] = Array.from({ length: 10 }, (_, number) => `s${number}`);

export interface OrderInput {
  readonly shop: string;
  readonly id: string;
  /** As JSON, like the answer. */
  readonly basket: string;
  readonly answer: string;
}

/** Other hexadecimal digits for each number, in no order, like the beginning of a UUID. */
export function scatteredId(number: number): string {
  return (Math.imul(number + 1, 0x9e3779b1) >>> 0).toString(16).padStart(8, "0");
}

export function emptyInput(number: number): Pick<OrderInput, "id" | "answer"> {
  return { id: `key${number}`, answer: `"key${number} reserved charged shipped"` };
}

export function orderInput(number: number): OrderInput {
  const id = scatteredId(number);
  const apples = { sku: `apple-${number % 97}`, count: 1 + (number % 3), cents: 250 };
  const pears = { sku: `pear-${number % 89}`, count: 2, cents: 100 + (number % 50) };
  const customer = `customer${number % 5_000}@example.org`;
  const address = `${number % 200} Long Street, Springfield`;
  return {
    shop: shops[number % shops.length]!,
    id,
    basket: JSON.stringify({ customer, address, lines: [apples, pears] }),
    answer: JSON.stringify({ status: "shipped", cents: apples.count * 250 + 2 * pears.cents, tracking: `t-r-${id}-2` }),
  };
}

/** Each shop must have its share of the orders, and all of them under the last of the four statuses. */
export async function verifyCounts(orders: number, countsOf: (shop: string) => Promise<unknown>): Promise<void> {
  for (const [at, shop] of shops.entries()) {
    const shipped = Math.floor((orders + shops.length - 1 - at) / shops.length);
    assert.deepEqual(await countsOf(shop), [0, 0, 0, shipped]);
  }
}
