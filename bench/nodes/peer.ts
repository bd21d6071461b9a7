/** MaceKen among its peers (bench/peers), one of two nodes: a counter for each name, and players, each with its namesake on the other node. Arguments: name, data, the other's name, its port or "-", how many players. */
import { app, ref, Service, startNode, type App, type Messages, type Ref } from "#maceken/index.js";
import { sampleNode } from "../lib/node-sample.ts";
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

const [, , name, data, other, port, pairs] = process.argv;
const players = Array.from({ length: Number(pairs) }, (_, pair) => `player${pair}`);
let playing = app({ version: 1, defaults: "0.7" }).service("counter", () => new Counter()) as unknown as App<
  Record<string, Player>
>;
for (const player of players)
  playing = playing.service(player as never, () => new Player(ref<Player>(`${other}/${player}`))) as App<
    Record<string, Player>
  >;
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
  begin: (balls: number) => Promise.all(players.map((player) => node.client(player).begin(balls))),
  turns: () => sampleNode(node).turns,
  exit: () => node.stop(),
});
