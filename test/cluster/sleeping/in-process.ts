/** The bank as a node in the test's process. Its keys fall asleep whenever it is idle, as in development. */
import assert from "node:assert/strict";
import { startNode } from "maceken";
import { nodeInternals } from "#maceken/node/node.js";
import { until } from "../../lib/until.ts";
import { bank } from "./bank.ts";

process.env["NODE_ENV"] = "development";

export type Bank = Awaited<ReturnType<typeof startBank>>;

export async function startBank(data: string, options: object = {}, version = 1) {
  const node = await startNode({ app: bank(version), name: "bank", data, onNote() {}, ...options });
  const { driver, kernel } = nodeInternals(node);
  const others = Array.from({ length: (kernel.view.options.part?.count ?? 1) - 1 }, (_, index) => index + 1);
  await until("the parts meet", () => others.every((index) => driver.forwarding?.awayMs(index) === undefined));
  return node;
}

export function accountIn(node: Bank, id: string, idempotencyKey?: string) {
  const [branch, number] = id.split("/") as [string, string];
  return node.client("accounts", idempotencyKey === undefined ? {} : { idempotencyKey })(branch, number);
}

/** Waits until part 0 has no key in its heap. */
export function allAsleep(node: Bank): Promise<void> {
  const { view } = nodeInternals(node).kernel;
  return until("all keys sleep", () => view.state.keyed!.size === 0 && view.durable === view.executed);
}

export async function assertAnswered(node: Bank, id: string, by: readonly string[]): Promise<void> {
  let answers: readonly string[] = [];
  const hasAll = async (): Promise<boolean> => {
    ({ answers } = await accountIn(node, id).summary());
    return answers.length >= 3 * by.length;
  };
  await until(`the answers to ${id}`, hasAll, () => answers.join());
  assert.deepEqual(
    answers,
    by.flatMap((other) => [other, other, other]),
  );
}
