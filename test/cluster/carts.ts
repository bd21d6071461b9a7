/** A keyed app with a named service, and an ordinary node to talk with, for the tests of parts. */
import type { TestContext } from "node:test";
import { app, type DurableEvent, type Messages, partOf, ref, Rejection, Service } from "maceken";
import { scratchDirectory } from "../lib/scratch.ts";

export class Cart extends Service {
  static readonly messages: Messages<Cart> = {
    add: true,
    list: { readOnly: true },
    tell: true,
    ask: true,
    who: true,
    refuse: true,
    fail: true,
    wait: true,
    release: true,
    unfit: true,
  };
  readonly items: unknown[] = [];
  waiting: DurableEvent<string> | undefined;

  add(item: unknown): number {
    return this.items.push(item);
  }
  list(): unknown[] {
    return this.items;
  }
  tell(address: string, items: unknown[]): void {
    for (const item of items) ref<Cart>(address as "a/b").add(item);
  }
  async ask(address: string, method: string, ...args: unknown[]): Promise<unknown> {
    return await ref<any>(address as "a/b")[method](...args);
  }
  who(): unknown {
    return { sender: { ...this.turn.sender }, self: this.turn.self.address };
  }
  refuse(): void {
    throw new Rejection("no", { why: "because" });
  }
  fail(): void {
    throw new Error("broken");
  }
  wait(): DurableEvent<string> {
    this.items.push("waits");
    return (this.waiting = this.turn.event());
  }
  release(): void {
    this.waiting!.resolve("released");
  }
  unfit(): Map<number, number> {
    this.items.push("unfit");
    return new Map();
  }
}

export const carts = (version = 1) =>
  app({ version })
    .service("list", () => new Cart())
    .keyed("carts/:key", Cart as new (key: string) => Cart, { wasUnnamed: true })
    .http({ exactPaths: false });

export const outside = app({ version: 1 }).service("cart", () => new Cart());

/** A key of this part. */
export function keyIn(index: number, count: number, prefix = "k"): string {
  for (let i = 0; ; i++) if (partOf(`${prefix}${i}`, count) === index) return `${prefix}${i}`;
}

/** Ends what was started, the last first, and then removes the directory. */
export function scratch(t: TestContext): { data: string; keep<T extends { stop(): unknown }>(node: T): T } {
  const data = scratchDirectory("parts");
  const nodes: { stop(): unknown }[] = [];
  t.after(async () => {
    for (const node of nodes.reverse()) await node.stop();
  });
  return { data, keep: (node) => (nodes.push(node), node) };
}
