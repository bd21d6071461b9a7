/** An app whose orders keep histories, and the means to read those. */
import { app, direct, effect, type KindOptions, ref, Rejection, Service } from "#maceken/index.js";
import type { HistoryEntry, KeyHistory } from "#maceken/observe/state/history.js";
import { type StartOptions, started } from "../../lib/started-node.ts";
import { until } from "../../lib/until.ts";

export const world = { failuresLeft: 0, refusalsLeft: 0, hasBug: false };

const effects = {
  reserve: effect(
    async (_, _item: string) => {
      if (world.failuresLeft-- > 0) throw new Error("stock is down");
      return "north";
    },
    { tries: 70, retryDelayMs: 1, maxRetryDelayMs: 1 },
  ),
  broken: effect(async (_): Promise<void> => Promise.reject(new Error("no")), { tries: 2, retryDelayMs: 1 }),
  slow: effect(async (_): Promise<void> => Promise.reject(new Error("later")), { retryDelayMs: "1 h" }),
  unlock: effect(async (_, pin: string) => pin),
  count: effect(async function* (_) {
    for (let value = 1; value <= 5; value++) {
      await new Promise((resolve) => setTimeout(resolve, 5));
      yield value;
    }
  }),
};

const names = "place ship set unlock refuse buggy nap remind stream ask forward defer both lines end erase".split(" ");

export class Order extends Service<typeof effects> {
  static readonly messages = {
    ...Object.fromEntries(names.map((name) => [name, true as const])),
    show: { readOnly: true },
    whenSent: { guard: (order: Order) => order.status === "sent", otherwise: "defer" },
  } as const;
  readonly id: string;
  status = "new";
  parcel = { place: "" };
  shipped = this.turn.event<string>();
  #pin = "";

  constructor(id: string) {
    super();
    this.id = id;
  }
  place(item: string) {
    void this.work(item);
  }
  async work(item: string) {
    this.parcel.place = await this.turn.outside("reserve", item);
    await ref(Invoice, this.id).charge(5300);
    this.status = "waiting";
    try {
      this.status = await this.shipped;
    } catch {
      this.status = "cancelled";
    }
  }
  ship() {
    this.shipped.resolve("sent");
  }
  set(fields: object) {
    Object.assign(this, fields);
  }
  async unlock(pin: string) {
    this.#pin = pin;
    this.status = await this.turn.outside("unlock", pin);
    return this.#pin;
  }
  refuse() {
    this.status = "never";
    throw new Rejection("sold out");
  }
  buggy() {
    if (world.hasBug) throw new Error("a bug");
    this.status = "repaired";
  }
  async nap() {
    await this.turn.sleep(5);
    this.buggy();
    await this.turn.within(5, this.shipped);
  }
  remind(delayMs: number) {
    this.turn.schedule(this.set, delayMs, { status: "reminded" });
  }
  async stream() {
    for await (const value of this.turn.outside("count")) this.status = `got ${value}`;
  }
  ask(name: "broken" | "slow") {
    void this.turn.outside(name);
  }
  forward() {
    return ref(Invoice, this.id).charge(1);
  }
  defer() {
    const reply = this.turn.event<string>();
    this.turn.schedule(this.settle, 1, reply);
    return reply;
  }
  settle(reply: { resolve(value: string): void }) {
    reply.resolve("late");
  }
  async both() {
    const first = ref(Invoice, this.id).charge(1);
    await ref(Invoice, this.id).charge(2);
    await first;
  }
  lines(counts: number[]) {
    for (const count of counts)
      try {
        direct(Line, this.id, String(count)).add(count);
      } catch {
        this.status = "partial";
      }
  }
  whenSent() {}
  show() {
    return this.status;
  }
  end() {
    this.turn.end();
  }
  erase() {
    void this.turn.outside("reserve", "farewell");
    this.turn.erase();
  }
}

export class Line extends Service {
  static readonly messages = { add: { creates: true }, end: true } as const;
  count = 0;

  constructor(_order: string, _id: string) {
    super();
  }
  add(count: number) {
    this.count += count;
    if (count < 0) throw new Rejection("negative");
    return this.count;
  }
  end() {
    this.turn.end();
  }
}

const validate = (value: unknown) =>
  world.refusalsLeft-- > 0 ? { issues: [{ message: "not yet" }] } : { value: value as number };
const cents = { "~standard": { version: 1, vendor: "test", validate } } as const;

export class Invoice extends Service {
  static readonly messages = { charge: { creates: true, args: [cents] } } as const;

  constructor(_id: string) {
    super();
  }
  charge(cents: number) {
    return `receipt-${cents}`;
  }
}

export function shopWith(history: KindOptions["history"], version = 1) {
  return app({ version, failure: "hold" })
    .keyed("orders/:id", Order, { history })
    .keyed("orders/:id/lines/:line", Line, { history })
    .keyed("invoices/:id", Invoice, { history })
    .outside(effects);
}

export const shop = shopWith({ keep: "30 d", hide: ["unlock", "iban"] });

export function lineOf(entry: HistoryEntry): string {
  const content = entry.error ?? JSON.stringify(entry.args ?? entry.value);
  return [entry.type, entry.name, entry.try, content].filter((word) => word !== undefined).join(" ");
}

export type OpenShop = Awaited<ReturnType<typeof openShop>>;

export async function openShop(definition = shop, options: StartOptions<any> = {}) {
  const run = await started<any>(definition, { name: "shop", ...options });
  const read = (key: string, more = {}) => run.command({ command: "history", key, ...more }) as Promise<KeyHistory>;
  const lines = async (key: string, more = {}) => (await read(key, more)).entries.map(lineOf);
  return Object.assign(run, {
    read,
    lines,
    order: (id: string, client = {}): any => (run.node.client("orders", client) as any)(id),
    line: (id: string, line: string): any => (run.node.client("lines") as any)(id, line),
    /** Waits until the history of the key has a line that begins with this text. */
    reaches: (key: string, text: string) =>
      until(text, async () => (await lines(key)).some((line) => line.startsWith(text))),
  });
}
