/** A system under test in which the shop's orders wait for the depot's parcels. */
import assert from "node:assert/strict";
import { systemOf } from "#maceken/testing/system-under-test.js";
import { trade, type Way } from "./trade.ts";

type Name = "shop" | "depot";

interface Setting {
  readonly parts?: number;
  readonly limits?: object;
}

export const idsOf = (prefix: string, count: number): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);

export async function open({ parts = 1, limits }: Setting = {}) {
  const notes: string[] = [];
  let shopKernel: any;
  const system: any = await systemOf(
    { shop: trade(), depot: trade() },
    { parts: { shop: parts, depot: parts } },
    (ports) => ({
      limits: { ...ports.limits, ...limits },
      tampering: { kernel: (kernel) => void (ports.name === "shop" && (shopKernel = kernel)) },
      onNote: ({ message }) => void notes.push(`${ports.name}: ${message}`),
    }),
  );
  const order = (id: string) => system.read("shop/orders")(id);
  return {
    system,
    notes,
    order,
    /** The question of the shop to which the depot owes a reply. */
    question: () => shopKernel.view.state.peerCalls?.get("depot")?.question,
    async place(ids: readonly string[], way: Way = "awaits"): Promise<void> {
      await Promise.all(ids.map((id) => system.client("shop/orders")(id).place("depot", way)));
      await system.advance("2 s");
    },
    async deliver(ids: readonly string[]): Promise<void> {
      await Promise.all(ids.map((id) => system.client("depot/parcels")(id).deliver()));
      await system.advance("2 s");
    },
    async restore(name: Name, backup: unknown): Promise<void> {
      await system.restore(name, backup);
      await system.advance("5 s");
    },
    /** Each of these orders has this status, and its request has run at most once. */
    expect(ids: readonly string[], status: string): void {
      assert.deepEqual(
        ids.map((id) => `${id} ${order(id)?.status}`),
        ids.map((id) => `${id} ${status}`),
      );
      for (const id of ids) assert.ok((system.read("depot/parcels")(id)?.tokens.length ?? 0) <= 1, id);
    },
    letters: (name: Name): string[] => system.deadLetters(name).map(({ what }: { what: string }) => what),
    [Symbol.asyncDispose]: () => system.stop(),
  };
}
