/**
 * A node in parts whose keys and named service talk to each other and to another node, in both directions. Each sender numbers its
 * messages to each receiver, so a receiver notices one that is lost, doubled or out of order.
 */
import { type Address, app, ref, Service, type Messages } from "#maceken/index.js";
import { always, call, eventuallyAlways, world, type WorldDefinition, type WorldView } from "#maceken/sim/sim.js";

export const keys = ["ann", "ben", "cy", "dee", "eve"];
const addresses: readonly Address[] = [...keys.map((key) => `carts/${key}` as const), "carts/list", "shop/desk"];

export class Talker extends Service {
  static readonly messages: Messages<Talker> = { talk: true, hear: true, note: true, noted: { readOnly: true } };
  readonly sent = new Map<Address, number>();
  readonly heard = new Map<Address, number>();
  readonly notes: string[] = [];
  readonly wrong: string[] = [];
  version: number;

  constructor(version: number) {
    super();
    this.version = version;
  }

  upgraded(): void {
    this.version++;
  }

  /** Sends three messages along the way, and waits for the answer of one. */
  async talk(way: readonly Address[]): Promise<void> {
    this.#send(way.slice(0, 1));
    const [number, reply] = this.#send(way);
    this.#send(way.slice(0, 1));
    const answer = await reply;
    if (answer !== number) this.wrong.push(`message ${number} to ${way[0]} was answered with ${answer}`);
  }

  #send([to, ...onward]: readonly Address[]) {
    const number = (this.sent.get(to!) ?? 0) + 1;
    this.sent.set(to!, number);
    return [number, ref<Talker>(to!).hear(this.turn.self.address, this.version, number, onward)] as const;
  }

  async hear(from: Address, version: number, number: number, onward: readonly Address[]): Promise<number> {
    const due = (this.heard.get(from) ?? 0) + 1;
    this.heard.set(from, number);
    if (number !== due) this.wrong.push(`message ${number} of ${from} came instead of ${due}`);
    const { sender, self } = this.turn;
    const [node] = from.split("/");
    if (node === self.node ? sender.kind !== "self" : sender.name !== node)
      this.wrong.push(`a message of ${from} has the sender ${sender.kind} ${sender.name}`);
    if (node === self.node && version > this.version) this.wrong.push(`${from} has a newer version`);
    if (onward.length > 0) await this.talk(onward);
    return number;
  }

  note(text: string): number {
    return this.notes.push(text);
  }

  noted(): number {
    return this.notes.length;
  }
}

class FirstTalker extends Talker {
  constructor() {
    super(1);
  }
}

class SecondTalker extends Talker {
  constructor() {
    super(2);
  }
}

type FailureRule = { readonly failure?: "answer" };

export const cartsOf = (version: number, options: FailureRule = {}) =>
  app({ version, ...options })
    .keyed("talkers/:key", (version === 1 ? FirstTalker : SecondTalker) as new (key: string) => Talker, {
      wasUnnamed: true,
    })
    .service("list", () => new Talker(version));

function nothingIsWrong(view: WorldView): true | string {
  for (const address of addresses) {
    const [wrong] = view.service<Talker>(address)?.wrong ?? [];
    if (wrong !== undefined) return `${address}: ${wrong}`;
  }
  return true;
}

function allIsHeard(view: WorldView): boolean {
  return addresses.every((from) =>
    [...(view.service<Talker>(from)?.sent ?? [])].every(
      ([to, sent]) => view.service<Talker>(to)?.heard.get(from) === sent,
    ),
  );
}

export function talkers(parts = 4, options: FailureRule = {}): WorldDefinition {
  const shop = app({ version: 1, ...options }).service("desk", () => new Talker(1));
  const at = (number: number): Address => addresses[number % addresses.length]!;
  const calls = (first: number, stride: number) =>
    addresses.map((_, n) => call<Talker>(at(first + n)).talk([at(first + n + stride), at(first + 2 * n), at(n + 6)]));
  return world({
    nodes: { carts: { app: cartsOf(1, options), parts }, shop },
    clients: { one: calls(0, 1), two: calls(3, 3), three: calls(6, 5) },
    properties: [
      always("each message comes once, in order, and from its sender", nothingIsWrong),
      eventuallyAlways("each message arrives", allIsHeard),
    ],
  });
}
