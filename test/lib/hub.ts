/** A kernel with as many peers as wanted, made by hand: they greet, say one thing and acknowledge the answer. And what memory holds after a collection. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Kernel } from "#maceken/kernel/kernel.js";
import type { KernelEffect } from "#maceken/kernel/contract/kernel-effect.js";
import type { KernelInput } from "#maceken/kernel/contract/kernel-input.js";
import { frameType } from "#maceken/protocol/frame.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { encodeArguments } from "#maceken/turn/state/payload.js";
import { helloFrame, messageFrame, requestPayload, written } from "./written.ts";
import { appOf, Counter, Relay } from "./services.ts";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

export const hubApp = appOf({ hub: Counter, relay: Relay }) as unknown as AppDefinition;
export const nameOf = (peer: number): string => `peer-${peer}`;

/** A kernel with that many peers, each of which it could dial. */
export class HubNode {
  readonly kernel: Kernel;
  nowMs = 1000;
  connections = 0;
  closed = 0;
  dialled: string[] = [];
  readonly #open = new Map<string, number>();

  constructor(peers: number) {
    const names = Array.from({ length: peers }, (_, i) => nameOf(i));
    this.kernel = new Kernel({
      name: "hub",
      app: hubApp,
      random: () => 0.5,
      newIncarnation: () => "hub-1",
      durable: true,
      peering: {
        key: "key of hub",
        listed: new Set(names),
        dials: new Set(names),
        keys: new Map(names.map((name) => [name, `key of ${name}`])),
        acceptsAny: false,
      },
    });
    this.#take(this.kernel.birth(this.#time()));
    this.#take(this.kernel.step({ kind: "durable", turn: 1 }, this.#time()));
    this.dialled = [];
  }

  #time() {
    return { monotonicMs: this.nowMs, wallMs: this.nowMs };
  }

  step(input: KernelInput): void {
    this.#take(this.kernel.step(input, this.#time()));
    while (this.kernel.view.durable < this.kernel.view.executed)
      this.#take(this.kernel.step({ kind: "durable", turn: this.kernel.view.executed }, this.#time()));
  }

  #take(effects: readonly KernelEffect[]): void {
    for (const effect of effects) {
      if (effect.kind === "close") this.closed++;
      if (effect.kind === "dial") this.dialled.push(effect.peer);
    }
  }

  /** The peer connects; the first times its key is pinned, its incarnation is noted, and the connection closed for that. */
  connect(peer: number, released: number, consumed = 0): void {
    const name = nameOf(peer);
    const hello = helloFrame({
      node: name,
      incarnation: `${name}-1`,
      knownIncarnation: "hub-1",
      received: consumed,
      consumed,
      released,
    });
    for (let attempt = 0; attempt < 3; attempt++) {
      const connection = ++this.connections;
      this.step({ kind: "opened", connection, key: `key of ${name}` });
      this.step({ kind: "frames", connection, frames: [hello] });
      this.#open.set(name, connection);
    }
  }

  /** A message to the hub, whose answer the peer acknowledges. */
  say(peer: number, number: number): void {
    const connection = this.#open.get(nameOf(peer))!;
    // Long enough to be kept in a piece for many.
    const payload = requestPayload("hub", "add", encodeArguments([1, "x".repeat(100)], "x"), number);
    this.step({
      kind: "frames",
      connection,
      frames: [messageFrame(number, payload)],
    });
    this.step({
      kind: "frames",
      connection,
      frames: [
        written((writer) => {
          writer.u8(frameType.acknowledgement);
          writer.uint(number);
        }),
      ],
    });
  }

  pass(ms: number, ticks: number): void {
    for (let i = 0; i < ticks; i++) {
      this.nowMs += ms / ticks;
      this.step({ kind: "tick" });
    }
  }
}

export function usedBytes(): number {
  collect();
  collect();
  return process.memoryUsage().heapUsed + process.memoryUsage().arrayBuffers;
}
