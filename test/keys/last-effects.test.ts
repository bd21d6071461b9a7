/**
 * Goal: the effects that an erasing turn asks for run, whatever is erased afterwards, and all other effects of erased keys do not.
 * Method: uploads of a simulated node delete their files at a provider that is down until the erasures are over.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { touch } from "#maceken/heap/changes/barrier.js";
import { app, effect, type Messages, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { retryLetter } from "#maceken/turn/work/letter-operations.js";
import { type ActiveTurn, activeTurn } from "#maceken/turn/running/active-turn.js";
import { unawaitedEffectOf } from "#maceken/turn/work/letter-view.js";
import { watchKernels } from "./sleep/watched-kernels.ts";
import { outcomeOf } from "./desk.ts";

const hourly = { retryDelayMs: "1 h", maxRetryDelayMs: "1 h" } as const;
const effects = {
  retried: effect(async (_, _file: string) => {}, { tries: Infinity, ...hourly }),
  parked: effect(async (_, _file: string) => {}, { tries: 1 }),
};
type Name = keyof typeof effects;

class Customer extends Service {
  static readonly messages: Messages<Customer> = { signUp: { creates: true }, erase: true };
  constructor(_name: string) {
    super();
  }
  signUp() {}
  erase() {
    this.turn.erase();
  }
}

class Upload extends Service<typeof effects> {
  static readonly messages: Messages<Upload> = { create: { creates: true }, ask: true, eraseAndReport: true };
  constructor(_customer: string, _id: string) {
    super();
  }
  create() {}
  ask(name: Name, file: string, removal?: "erase" | "end") {
    void this.turn.outside(name, file);
    if (removal !== undefined) this.turn[removal]();
  }
  eraseAndReport(file: string) {
    this.turn.erase();
    return this.turn.outside("retried", file);
  }
}

async function start(t: TestContext) {
  const kernels = watchKernels(t);
  const deleted: string[] = [];
  let isDown = true;
  function deleteFile(file: string): void {
    if (isDown) throw new Error("the provider is down");
    deleted.push(file);
  }
  const files = app({ version: 1 })
    .keyed("customers/:name", Customer)
    .keyed("customers/:name/uploads/:id", Upload)
    .outside(effects);
  const system = await startSystem({ files }, { effects: { files: { retried: deleteFile, parked: deleteFile } } });
  const customer = system.client("files/customers")("ann");
  await customer.signUp();

  /** Runs a turn as an operator's command does. */
  async function operate(run: (turn: ActiveTurn) => void): Promise<void> {
    kernels.get("files")!.queue.addSystem({ kind: "system", what: "a test", run: () => run(activeTurn("a test")) });
    await outcomeOf(system.client("files/customers")("nobody").erase());
    await system.advance("1 s");
  }
  return {
    system,
    customer,
    operate,
    async upload(id: string) {
      const client = system.client("files/uploads")("ann", id);
      await client.create();
      return client;
    },
    /** Brings the provider back, retries all dead letters, and returns the files that were deleted. */
    async recover(): Promise<string[]> {
      isDown = false;
      await operate((turn) => {
        for (const id of [...turn.state.dead.keys()]) retryLetter(turn, id, "operator");
      });
      await system.advance("3 h");
      return deleted.sort();
    },
    [Symbol.asyncDispose]: () => system.stop(),
  };
}

for (const name of ["retried", "parked"] as const) {
  for (const restarts of [false, true])
    test(`an owner's erasure cancels all ${name} effects below it but the last ones${restarts ? ", after a restart" : ""}`, async (t) => {
      await using node = await start(t);
      const erased = await node.upload("erased");
      await erased.ask(name, "earlier");
      await erased.ask(name, "last", "erase");
      await (await node.upload("ended")).ask(name, "of an ended key", "end");
      await (await node.upload("alive")).ask(name, "of a living key");
      await node.system.advance("1 min");
      if (restarts) node.system.crash("files", { downMs: 0 });
      await node.customer.erase();
      assert.deepEqual(await node.recover(), ["last"]);
    });

  test(`a key that is created and erased again leaves the last ${name} effects of its predecessors`, async (t) => {
    await using node = await start(t);
    for (const file of ["first", "second", "third"]) {
      const upload = await node.upload("same");
      await upload.ask(name, "earlier");
      await upload.ask(name, file, "erase");
      await node.system.advance("1 min");
    }
    assert.deepEqual(await node.recover(), ["first", "second", "third"]);
  });

  test(`a start finds the last ${name} effects in data without marks`, async (t) => {
    await using node = await start(t);
    await (await node.upload("erased")).ask(name, "last", "erase");
    await (await node.upload("alive")).ask(name, "of a living key");
    await node.system.advance("1 min");
    await node.operate(({ state }) => {
      for (const each of [...state.effects.values(), ...Array.from(state.dead.values(), unawaitedEffectOf)])
        delete touch(each!).isLast;
    });
    node.system.crash("files", { downMs: 0 });
    await (await node.upload("erased")).ask(name, "of its successor", "erase");
    await node.customer.erase();
    assert.deepEqual(await node.recover(), ["last", "of its successor"]);
  });
}

test("a caller that waits for a last effect gets its answer, although the owner was erased since", async (t) => {
  await using node = await start(t);
  const answer = outcomeOf((await node.upload("a")).eraseAndReport("last"));
  await node.system.advance("1 min");
  await node.customer.erase();
  assert.deepEqual([await node.recover(), await answer], [["last"], "ok"]);
});
