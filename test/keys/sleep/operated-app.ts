/** For the tests of operators' commands: orders that can sleep with every kind of waiting work, and notes of `keyed(make)`. */
import { app, type DurableEvent, list, type Messages, ref, Service } from "maceken";

/** Sleeping keys cannot share a buffer. */
const tariff = new ArrayBuffer(8);

export class Order extends Service {
  static readonly messages: Messages<Order> = {
    place: { creates: true },
    busy: true,
    wait: true,
    ask: true,
    askLater: true,
    remind: true,
    breakTimer: true,
    repair: true,
    share: true,
    rename: true,
    erase: true,
    read: { readOnly: true },
  };
  static readonly lists = {
    byRank: list((order: Order) => ({ group: ["all"], order: order.rank, row: order.title.slice(0, 100) })),
  };
  readonly id: string;
  title = "";
  rank = 0;
  lines = new Map<string, { count: number }>();
  #secret = "hidden";
  events: string[] = [];
  isBroken = false;
  tariff: object | undefined;

  constructor(id: string) {
    super();
    this.id = id;
  }
  place(title: string, rank: number) {
    this.title = title;
    this.rank = rank;
    this.lines.set("bolt", { count: rank });
  }
  /** A timer, two calls that are alike, a call that nobody awaits, and a continuation. */
  busy() {
    this.remind(1);
    void ref(Order, this.id).wait("twin");
    void ref(Order, this.id).wait("twin");
    void this.loop();
    this.turn.when(ref<Gate>("shop/gate").hold(), this.opened, "context");
  }
  remind(count: number) {
    for (let day = 1; day <= count; day++) this.turn.schedule(this.ring, (day + this.rank) * 86_400_000, this.title);
  }
  async wait(label: string) {
    try {
      await this.turn.sleep("30 d");
    } catch {
      this.events.push(`cancelled ${label}`);
    }
  }
  askLater() {
    void ref(Order, this.id).ask();
  }
  async ask() {
    await ref<Gate>("shop/gate").hold();
    this.events.push("answered");
  }
  private async loop() {
    try {
      for (;;) await this.turn.sleep("20 d");
    } catch {
      this.events.push("cancelled loop");
    }
  }
  private opened(_outcome: unknown, context: string) {
    this.events.push(context);
  }
  private ring(title: string) {
    if (this.isBroken) throw new Error("the bell is broken");
    this.events.push(`rung ${title} ${this.#secret}`);
  }
  breakTimer() {
    this.isBroken = true;
    this.turn.schedule(this.ring, 0, this.title);
  }
  repair() {
    this.isBroken = false;
  }
  share() {
    // A timer brings the key into the heap, where keys can share objects.
    this.turn.schedule(this.repair, 1).cancel();
    this.tariff = tariff;
  }
  rename(title: string) {
    this.title = title;
  }
  erase() {
    this.turn.erase();
  }
  read() {
    return { title: this.title, events: this.events };
  }
}

export class Gate extends Service {
  static readonly messages: Messages<Gate> = { hold: true, fill: true };
  readonly held: DurableEvent<void>[] = [];

  hold() {
    const held = this.turn.event<void>();
    this.held.push(held);
    return held;
  }
  async fill(from: number, to: number, title: string) {
    const ids = Array.from({ length: to - from + 1 }, (_, at) => from + at);
    await Promise.all(ids.map((id) => ref(Order, String(id)).place(`${title} ${id}`, id)));
  }
}

export class Note extends Service {
  static readonly messages: Messages<Note> = { write: true };
  text = "";

  write(text: string) {
    this.text = text;
  }
}

export function shopOfVersion(version: number) {
  return app({ version })
    .service("gate", () => new Gate())
    .keyed("orders/:id", Order)
    .keyed("notes/:key", Note as new (key: string) => Note, { wasUnnamed: true, sleep: true })
    .http({ exactPaths: false });
}

export default shopOfVersion(1);
