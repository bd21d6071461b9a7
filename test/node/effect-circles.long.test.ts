/**
 * Goal: effects that need each other, because they call the node that asked for them, all end; and never more are at work
 * than there are places. Method: pages that render their parts in every way in which an effect can call its node.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import {
  client,
  effect,
  Service,
  type EffectContext,
  type EffectOptions,
  type MaceNode,
  type Messages,
} from "#maceken/index.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { postAndRead } from "../lib/post.ts";
import { appOf } from "../lib/services.ts";
import { anyPort, started } from "../lib/started-node.ts";
import { until } from "../lib/until.ts";

type Way = "client" | "node.client" | "fetch" | "two effects" | "another node";
type Asked = { readonly [name: string]: (...args: unknown[]) => Promise<number> };

/** At work are those that do not wait for a node. */
const atWork = { now: 0, most: 0 };
const work = async <T>(run: () => Promise<T>): Promise<T> => {
  atWork.most = Math.max(atWork.most, ++atWork.now);
  try {
    return await run();
  } finally {
    atWork.now--;
  }
};
const waiting = async <T>(run: () => Promise<T>): Promise<T> => {
  atWork.now--;
  try {
    return await run();
  } finally {
    atWork.now++;
  }
};

const nodes = new Map<string, MaceNode<unknown>>();
const urlOf = (name: string): string => `http://127.0.0.1:${nodes.get(name)!.address.http!.port}`;

async function pageOf(node: string, way: Way, depth: number): Promise<number> {
  const method = way === "two effects" ? "sheet" : "page";
  if (way === "node.client")
    return (nodes.get(node)!.client("pages" as never) as unknown as Asked)[method]!(way, depth);
  if (way !== "fetch") return (client(`${urlOf(node)}/pages`) as unknown as Asked)[method]!(way, depth);
  return (await postAndRead(`${urlOf(node)}/pages/page`, [way, depth])).body;
}

const render = (here: string, options?: EffectOptions) =>
  effect(
    (_: EffectContext, way: Way, depth: number) =>
      work(async () => {
        await delay(1);
        if (depth === 0) return 1;
        const there = way === "another node" && here === "a" ? "b" : "a";
        const parts = await waiting(() => Promise.all([pageOf(there, way, depth - 1), pageOf(there, way, depth - 1)]));
        await delay(1);
        return 1 + parts[0] + parts[1];
      }),
    options,
  );

const effectsOf = (here: string, options?: EffectOptions) => ({
  render: render(here, options),
  print: render(here, options),
});

class Pages extends Service<ReturnType<typeof effectsOf>> {
  static readonly messages: Messages<Pages> = { page: true, sheet: true, many: true, sent: true };
  made = 0;
  async page(way: Way, depth: number): Promise<number> {
    const parts = await this.turn.outside(way === "two effects" ? "print" : "render", way, depth);
    this.made++;
    return parts;
  }
  async sheet(way: Way, depth: number): Promise<number> {
    return this.part(way, depth);
  }
  private async part(way: Way, depth: number): Promise<number> {
    return await this.turn.outside(depth % 2 === 0 ? "render" : "print", way, depth);
  }
  many(count: number): void {
    for (let i = 0; i < count; i++) void this.page("client", 0);
  }
  sent(): number {
    return this.made;
  }
}

async function withNodes(
  options: EffectOptions | undefined,
  run: (pages: Asked, notes: Note[]) => Promise<void>,
): Promise<void> {
  const notes: Note[] = [];
  for (const name of ["a", "b"]) {
    const pages = appOf({ pages: Pages }).outside(effectsOf(name, options));
    const { node } = await started(pages, { name, http: anyPort, onNote: (note) => void notes.push(note) });
    nodes.set(name, node as unknown as MaceNode<unknown>);
  }
  atWork.now = atWork.most = 0;
  await run(nodes.get("a")!.client("pages" as never) as unknown as Asked, notes);
}

test("twenty pages at once, whose parts need the same effect, are all rendered, at most sixteen at a time", () =>
  withNodes(undefined, async (pages) => {
    for (const way of ["client", "node.client", "fetch", "two effects", "another node"] as const) {
      atWork.most = 0;
      const made = await Promise.all(
        Array.from({ length: 20 }, () => pages[way === "two effects" ? "sheet" : "page"]!(way, 2)),
      );
      assert.deepEqual(new Set(made), new Set([7]), way);
      // Each of the two effects, or of the two nodes, has places of its own.
      const most = way === "two effects" || way === "another node" ? 32 : 16;
      assert.ok(atWork.most <= most, `${way}: ${atWork.most} at work`);
    }
    atWork.most = 0;
    const before = await pages["sent"]!();
    await pages["many"]!(500);
    await until("500 short pages", async () => (await pages["sent"]!()) === before + 500);
    assert.equal(atWork.most, 16);
  }));

test("a limit that the program has set holds, and a note names the circle", () =>
  withNodes({ concurrency: 2, timeoutMs: 2_000, tries: 1 }, async (pages, notes) => {
    const made = await Promise.allSettled([1, 2].map(() => pages["page"]!("client", 1)));
    assert.ok(made.every(({ status }) => status === "rejected"));
    assert.ok(atWork.most <= 2);
    const note = notes.find(({ message }) => message.includes("waits for itself"));
    assert.match(note?.message ?? "", /effect render waits for itself: all its 2 places .*\(render → render\)/);
  }));
