/**
 * MaceKen among its peers, as one of two nodes: counters, and a player whose partner is on the other node.
 * Arguments: name, data, the other's name, and its port or "-".
 */
import { app, ref, Service, startNode, type Messages, type Ref } from "maceken";
import { obey } from "../lib/obey.ts";

class Counter extends Service {
  static readonly messages: Messages<Counter> = { add: true };
  readonly values = new Map<string, number>();
  add(name: string): number {
    const value = (this.values.get(name) ?? 0) + 1;
    this.values.set(name, value);
    return value;
  }
}

class Player extends Service {
  static readonly messages: Messages<Player> = { hit: true, begin: true };
  hits = 0;
  readonly other: Ref<Player>;
  constructor(other: Ref<Player>) {
    super();
    this.other = other;
  }
  hit() {
    this.hits++;
    this.other.hit();
  }
  begin(balls: number) {
    for (let ball = 0; ball < balls; ball++) this.other.hit();
  }
}

const [, , name, data, other, port] = process.argv;
const playing = app({ version: 1 })
  .service("counter", () => new Counter())
  .service("player", () => new Player(ref<Player>(`${other}/player`)));
const node = await startNode({
  app: playing,
  name: name!,
  data: data!,
  listen: "127.0.0.1:0",
  http: "127.0.0.1:0",
  peers: { [other!]: port === "-" ? null : `127.0.0.1:${port}` },
  accept: "any",
});

obey({
  listening: () => node.address.listen!.port,
  port: () => node.address.http!.port,
  begin: (balls: number) => node.client("player").begin(balls),
  turns: () => node.turn,
  exit: () => node.stop(),
});
