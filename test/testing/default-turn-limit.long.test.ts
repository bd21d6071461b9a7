/**
 * Goal: without `maxTurnsInARow`, work of any length may end, and work that goes round in a circle is a livelock.
 * Method: loops of more than 250,000 turns, which keep their progress in different places or have none.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { app, ref, Service, type Messages } from "maceken";
import { call, simulate, world } from "maceken/sim";
import { startSystem } from "maceken/testing";

const rounds = 256_000;
let roundsInModule = 0;

class Looper extends Service {
  static readonly messages: Messages<Looper> = {
    countInField: true,
    countInArgument: true,
    flood: true,
    idle: true,
    spin: true,
    bounce: true,
    poll: true,
  };
  done = 0;

  countInField(): void {
    if (++this.done < rounds) this.turn.send(this.countInField);
  }
  countInArgument(done = 1): void {
    if (done < rounds) this.#other().countInArgument(done + 1);
    else this.done = done;
  }
  flood(): void {
    for (; this.done < rounds; this.done++) this.#other().idle();
  }
  idle(): void {}
  spin(): void {
    this.done = (this.done + 1) % 7;
    this.turn.send(this.spin);
  }
  bounce(): void {
    this.#other().bounce();
  }
  async poll(): Promise<void> {
    while (this.done === 0) {
      await ref<Looper>("a/looper").idle();
      await this.turn.sleep(0);
    }
  }
  #other() {
    return ref<Looper>(this.turn.self.node === "a" ? "b/looper" : "a/looper");
  }
}

class ModuleCounter extends Service {
  static readonly messages: Messages<ModuleCounter> = { count: true };
  count(): void {
    if (++roundsInModule < rounds) this.turn.send(this.count);
  }
}

const loopers = app({ version: 1 }).service("looper", () => new Looper());
const nodes = { a: loopers, b: loopers };

describe("startSystem", () => {
  for (const method of ["countInField", "countInArgument", "flood"] as const)
    test(`lets long work end: ${method}`, async () => {
      await using system = await startSystem(nodes);
      await system.client("a/looper")[method]();
      assert.equal(system.read("a/looper").done + system.read("b/looper").done, rounds);
    });

  test("lets long work end that counts in a variable of its module", async () => {
    await using system = await startSystem({
      a: app({ version: 1 }).service("counter", () => new ModuleCounter()),
    });
    await system.client("a/counter").count();
    assert.equal(roundsInModule, rounds);
  });

  for (const method of ["spin", "bounce", "poll"] as const)
    test(`reports a circle: ${method}`, async () => {
      await using system = await startSystem(nodes);
      await assert.rejects(system.client("a/looper")[method](), {
        code: "MK_TIMED_OUT",
        message: new RegExp(`a livelock.*a/looper\\.${method}`),
      });
    });
});

describe("simulate", () => {
  const violationOf = async (method: "countInField" | "spin"): Promise<string | undefined> => {
    const clients = { ann: [call<Looper>("a/looper")[method]()] };
    const { violation } = await simulate(world({ nodes: { a: loopers }, clients }), { seeds: 1, faults: [] });
    return violation?.what;
  };

  test("lets long work end", async () => {
    assert.equal(await violationOf("countInField"), undefined);
  });

  test("reports a circle", async () => {
    assert.match((await violationOf("spin")) ?? "", /a livelock.*a\/looper\.spin/);
  });
});
