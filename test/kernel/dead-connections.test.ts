/**
 * Goal: a connection that has gone dead is given up when its alarm is due, however busy the node is, and dialled again. Method: a kernel
 * whose inputs and clock are set by hand.
 */
import assert from "node:assert/strict";
import { it } from "node:test";
import { Kernel } from "#maceken/kernel/kernel.js";
import type { KernelEffect } from "#maceken/kernel/contract/kernel-effect.js";
import type { KernelInput } from "#maceken/kernel/contract/kernel-input.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { helloFrame } from "../lib/written.ts";
import { appOf, Counter, Talker } from "../lib/services.ts";

/** Node a, with one connection from b, the second that b has dialled. b says nothing more. */
class Abandoned {
  nowMs = 1000;
  alarmAt = Infinity;
  /** What the kernel has closed and dialled. */
  seen: string[] = [];
  #requests = 0;
  readonly #kernel = new Kernel({
    name: "a",
    app: appOf({ talker: Talker, counter: Counter }) as unknown as AppDefinition,
    random: () => 0.5,
    newIncarnation: () => "a-1",
    durable: true,
    peering: { key: "", listed: new Set(["b"]), dials: new Set(["b"]), keys: new Map(), acceptsAny: false },
  });

  /** `first`: what happens before b dials. */
  constructor(...first: KernelInput[]) {
    this.#take(this.#kernel.birth(this.#time()));
    this.step({ kind: "durable", turn: 1 });
    for (const input of first) this.step(input);
    for (const connection of [1, 2]) {
      this.step({ kind: "opened", connection, key: "" });
      this.step({ kind: "frames", connection, frames: [hello] });
    }
    this.seen = [];
  }

  step(input: KernelInput): void {
    const kernel = this.#kernel;
    this.#take(kernel.step(input, this.#time()));
    while (kernel.view.durable < kernel.view.executed)
      this.#take(kernel.step({ kind: "durable", turn: kernel.view.executed }, this.#time()));
  }

  request(service: string, method: string, ...args: unknown[]): void {
    this.step({ kind: "request", request: ++this.#requests, service, method, args, via: "client" });
  }

  #time() {
    return { monotonicMs: this.nowMs, wallMs: this.nowMs };
  }

  #take(effects: readonly KernelEffect[]): void {
    for (const effect of effects) {
      if (effect.kind === "alarm") this.alarmAt = this.nowMs + effect.afterMs;
      if (effect.kind === "close") this.seen.push(`close ${effect.connection}`);
      if (effect.kind === "dial") this.seen.push(`dial ${effect.peer}`);
    }
  }
}

const hello = helloFrame({ node: "b", incarnation: "b-1", knownIncarnation: "a-1" });

it("a peer that went dead is given up, however busy this node is: inputs that come before an alarm that is due do not put it off", () => {
  const a = new Abandoned();
  a.request("talker", "tell", "b");
  // A node whose event loop has always something to do: ten requests a round, of a millisecond each, and then the timers.
  for (let round = 0; round < 6_000; round++) {
    for (let i = 0; i < 10; i++) {
      a.nowMs++;
      a.request("counter", "add");
    }
    if (a.alarmAt <= a.nowMs) {
      a.alarmAt = Infinity;
      a.step({ kind: "tick" });
    }
  }
  assert.deepEqual(a.seen, ["close 2", "dial b"], "after a minute of silence");
});

it("a connection that the peer dialled and that went dead is dialled again from here, when this side has something to say", () => {
  const a = new Abandoned({ kind: "dialFailed", peer: "b", reason: "" });
  // The dial that was under way finds b connected.
  a.step({ kind: "opened", connection: 3, peer: "b", key: "" });
  a.seen = [];
  a.request("talker", "tell", "b");
  for (let i = 0; i < 120; i++) {
    a.nowMs += 1000;
    a.step({ kind: "tick" });
  }
  assert.deepEqual(a.seen, ["close 2", "dial b"]);
});
