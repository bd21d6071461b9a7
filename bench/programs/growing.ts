/** The things that `npm run bench -- growth` lets grow, each with a step that should not notice the size. */
import { setTimeout } from "node:timers/promises";
import { app, type Exclusive, type MaceNode, type Messages, ref, Service } from "maceken";

type Node = MaceNode<any>;

export interface Thing {
  readonly name: string;
  /** Of the usual size. */
  readonly scale?: number;
  /** Why a step must take longer beside more of them, and whether it must also write more. */
  readonly needsTime?: string;
  readonly needsLog?: true;
  fill(node: Node, count: number): Promise<unknown>;
  /** Returns how many steps it has made. */
  run(node: Node, count: number, round: number): Promise<number>;
}

const range = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

type Change = readonly [
  make: (count: number) => any,
  change: (value: any, step: number) => unknown,
  needsTime?: string,
];
const objects = (count: number): object[] => range(count).map((i) => ({ i }));
const pairs = (count: number): [string, number][] => range(count).map((i) => [`k${i}`, i]);
const moves = "the other elements move";
const copies = "the program copies the array";

const changes: Readonly<Record<string, Change>> = {
  "array[i] = x": [objects, (list, i) => (list[(7 * i) % list.length] = { i })],
  "array.push": [objects, (list, i) => list.push({ i })],
  "array.push and pop": [objects, (list, i) => (i % 2 === 0 ? list.push({ i }) : list.pop())],
  "array.push and shift": [objects, (list, i) => list.push({ i }, list.shift()), moves],
  "array.splice": [objects, (list, i) => list.splice(list.length >> 1, 0, { i }), moves],
  "array = [...array, x]": [
    (count) => ({ list: objects(count) }),
    (all, i) => (all.list = [...all.list, { i }]),
    copies,
  ],
  "record[key] = x": [(count) => Object.fromEntries(pairs(count)), (record, i) => (record[`n${i}`] = i)],
  "delete record[key]": [(count) => Object.fromEntries(pairs(count + 2_000)), (record, i) => delete record[`k${i}`]],
  "map.set": [(count) => new Map(pairs(count)), (map, i) => map.set(`n${i}`, i)],
  "map.delete and set": [
    (count) => new Map(pairs(count + 2_000)),
    (map, i) => map.delete(`k${i}`) && map.set(`k${i}`, i),
  ],
  "set.add": [(count) => new Set(range(count)), (set, i) => set.add(-i)],
  "bytes[i] = x": [(count) => new Uint8Array(8 * count), (bytes, i) => bytes[i]++],
  "text += more": [
    (count) => ({ text: "word".repeat(count) }),
    (all) => (all.text += "word"),
    "the string is compared with the one in the log",
  ],
};

export class Holder extends Service {
  static readonly messages: Messages<Holder> = {
    make: true,
    change: true,
    touch: true,
    read: { readOnly: true },
    setTimers: true,
    wait: true,
    waitAndCancel: true,
    join: true,
    fail: true,
    send: true,
    locked: true,
    guarded: { guard: (holder) => holder.isOpen, otherwise: "defer" },
  };
  static readonly exclusive: Exclusive<Holder> = ["locked"];
  value: unknown;
  count = 0;
  isOpen = false;
  gate: PromiseLike<void> | undefined;
  calls: Promise<unknown>[] = [];

  make(name: string, count: number): void {
    this.value = changes[name]![0](count);
  }

  change(name: string, step: number): void {
    changes[name]![1](this.value, step);
  }

  touch(): number {
    return ++this.count;
  }

  read(number: number): number {
    return number === 0 ? this.count : number;
  }

  setTimers(count: number, delayMs: number): void {
    for (let i = 0; i < count; i++) this.turn.schedule(() => void this.touch(), delayMs);
  }

  /** Starts calls that wait for a timer each, or all for the same event. */
  wait(count: number, forGate: boolean): void {
    this.gate ??= this.turn.event();
    for (let i = 0; i < count; i++) this.calls.push(this.#wait(forGate));
  }

  async #wait(forGate: boolean): Promise<void> {
    try {
      await (forGate ? this.gate : this.turn.sleep("1 d"));
    } catch {
      this.count++;
    }
  }

  waitAndCancel(step: number, forGate: boolean): void {
    const at = (7 * step) % this.calls.length;
    this.turn.cancel(this.calls[at]!);
    this.calls[at] = this.#wait(forGate);
  }

  async join(count: number): Promise<number> {
    const answers = await Promise.all(range(count).map(() => ref<Holder>("n/other").touch()));
    return answers.length;
  }

  send(addresses: readonly string[], method: string, args: readonly unknown[] = []): void {
    for (const address of addresses) (ref<Holder>(`n/${address}`) as any)[method](...args);
  }

  async locked(delayMs: number): Promise<void> {
    await this.turn.sleep(delayMs);
  }

  guarded(): void {}

  /** Code after an `await` is not tried again, so this is a dead letter at once. */
  async fail(): Promise<void> {
    await ref<Holder>("n/one").touch();
    throw new Error("on purpose");
  }
}

export const growingApp = app({ version: 1 })
  .service("one", () => new Holder())
  .service("other", () => new Holder())
  .keyed("holders/:key", Holder as new (key: string) => Holder, { wasUnnamed: true });

const stepsInRound = 400;
const inFlight = 50;
const dayMs = 86_400_000;

/** Makes calls, many at a time, so that they share their syncs. */
async function each(count: number, call: (number: number) => Promise<unknown>, width = 1_000): Promise<number> {
  for (let from = 0; from < count; from += width)
    await Promise.all(range(Math.min(width, count - from)).map((i) => call(from + i)));
  return count;
}

const stepping =
  (step: (node: any, number: number) => Promise<unknown>): Thing["run"] =>
  (node, _, round) =>
    each(stepsInRound, (i) => step(node, round * stepsInRound + i), inFlight);

/** Has the node send messages to itself, and waits until it has handled them. */
async function send(node: any, addresses: readonly string[], method: string, ...args: unknown[]): Promise<void> {
  for (let from = 0; from < addresses.length; from += 1_000) {
    await node.client("one").send(addresses.slice(from, from + 1_000), method, args);
    await node.client("one").join(1);
  }
}

export async function metricOf(node: Node, name: string): Promise<number> {
  const metrics = await (await node.admin(new Request("http://127.0.0.1/metrics"))).text();
  return Number(new RegExp(`^${name}(?:\\{.*\\})? (\\d+)`, "m").exec(metrics)![1]);
}

const keys = (count: number): string[] => range(count).map((i) => `key${i}`);

async function listen(node: Node, count: number): Promise<void> {
  const headers = { accept: "text/event-stream" };
  await each(count, async (i) => {
    const { body } = await node.fetch(new Request(`http://127.0.0.1/one/read?args=[${i}]`, { headers }));
    body!.pipeTo(new WritableStream()).catch(() => {});
  });
}

export const things: readonly Thing[] = [
  {
    name: "keys",
    fill: (node, count) => send(node, keys(count), "touch"),
    run: stepping((node, i) => node.client(i % 2 === 0 ? `key${i % 400}` : `new${i}`).touch()),
  },
  {
    name: "idempotency keys",
    fill: (node: any, count) => each(count, (i) => node.client("one", { idempotencyKey: `a${i}` }).touch()),
    run: stepping((node, i) => node.client("one", { idempotencyKey: `b${i}` }).touch()),
  },
  {
    name: "timers",
    fill: (node: any, count) => node.client("one").setTimers(count, dayMs),
    run: stepping((node) => node.client("one").setTimers(1, 0)),
  },
  {
    name: "waiting calls",
    fill: (node: any, count) => node.client("one").wait(count, false),
    run: stepping((node, i) => node.client("one").waitAndCancel(i, false)),
  },
  {
    name: "waiting messages, each with a lock",
    fill: (node, count) => send(node, keys(count), "locked", dayMs),
    run: stepping((node, i) => node.client(`new${i}`).locked(0)),
  },
  {
    name: "waiters on one event",
    fill: (node: any, count) => node.client("one").wait(count, true),
    run: stepping((node, i) => node.client("one").waitAndCancel(i, true)),
  },
  {
    name: "promises in one join",
    scale: 2,
    fill: async () => {},
    run: (node: any, count) => node.client("one").join(count),
  },
  {
    name: "deferred messages of one service",
    fill: (node, count) => send(node, Array<string>(count).fill("other"), "guarded"),
    run: stepping((node) => node.client("other").send(["other"], "guarded")),
  },
  {
    name: "deferred messages behind locks of keys",
    scale: 0.5,
    fill: (node, count) => send(node, [...keys(count), ...keys(count)], "locked", dayMs),
    run: stepping((node) => node.client("one").touch()),
  },
  {
    name: "deferred messages behind guards of keys",
    scale: 0.02,
    needsTime: "a guard may read any state, so each is asked after a write",
    fill: (node, count) => send(node, keys(count), "guarded"),
    run: stepping((node) => node.client("one").touch()),
  },
  {
    name: "dead letters",
    scale: 0.2,
    async fill(node, count) {
      await send(node, Array<string>(count).fill("other"), "fail");
      while ((await metricOf(node, "maceken_dead_letters")) < count) await setTimeout(50);
    },
    run: stepping((node) => send(node, ["other"], "fail")),
  },
  {
    name: "listeners",
    scale: 0.02,
    needsTime: "every live question is asked again after a change",
    fill: listen,
    run: stepping((node) => node.client("one").touch()),
  },
  ...Object.entries(changes).map(
    ([name, [, , needsTime]]): Thing => ({
      name,
      ...(needsTime === undefined ? {} : { needsTime }),
      ...(needsTime === copies ? { needsLog: true, scale: 0.2 } : {}),
      fill: (node: any, count) => node.client("one").make(name, count),
      run: stepping((node, i) => node.client("one").change(name, i)),
    }),
  ),
];
