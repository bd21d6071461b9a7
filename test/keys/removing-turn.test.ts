/**
 * Goal: a turn may start any sort of work and then erase or end its key, from a handler, a timer or a hook. The node goes on, and each
 * caller is answered. Method: one key of a simulated node starts the work and removes itself.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, type Messages, type Reply, Service } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { outcomeOf } from "./desk.ts";

const effects = { report: effect(async (_, what: string) => what) };

type Removal = "erase" | "end";
const sorts = ["send", "storedSend", "returnedSend", "awaitedSend", "callback", "timer", "effect"] as const;
type Sort = (typeof sorts)[number];

class Account extends Service<typeof effects> {
  static readonly messages: Messages<Account> = {
    open: { creates: true },
    leave: true,
    leaveLater: true,
    leaveAtRestart: true,
    never: { guard: (account) => account.pending !== undefined, otherwise: "defer" },
  };
  pending: Reply<void> | undefined;
  atRestart: Removal | undefined;

  constructor(_id: string) {
    super();
  }
  open() {}
  never() {}
  leave(sort: Sort, removal: Removal): unknown {
    const { turn } = this;
    turn[removal]();
    if (sort === "returnedSend") return turn.send(this.tidy);
    if (sort === "awaitedSend") return this.awaitTidy();
    if (sort === "send") void turn.send(this.tidy);
    else if (sort === "storedSend") this.pending = turn.send(this.tidy);
    else if (sort === "callback") turn.when(turn.send(this.tidy), this.ignore);
    else if (sort === "timer") turn.schedule(this.tidy, 0);
    else void turn.outside("report", "effect");
    return undefined;
  }
  leaveLater(removal: Removal) {
    this.turn.schedule(this.sendAndLeave, 10, removal);
  }
  leaveAtRestart(removal: Removal) {
    this.atRestart = removal;
  }
  restarted() {
    if (this.atRestart !== undefined) this.sendAndLeave(this.atRestart);
  }
  upgraded() {
    this.sendAndLeave("erase");
  }
  private sendAndLeave(removal: Removal) {
    this.leave("send", removal);
  }
  private async awaitTidy() {
    await this.turn.send(this.tidy);
  }
  private tidy() {
    void this.turn.outside("report", "tidy");
  }
  private ignore() {}
}

const accounts = (version: number, sleep: boolean) =>
  app({ version }).keyed("accounts/:id", Account, { sleep }).outside(effects);

async function start(sleep = true) {
  const reports: string[] = [];
  const report = (what: string) => `${reports.push(what)}`;
  const system = await startSystem({ bank: accounts(1, sleep) }, { effects: { bank: { report } } });
  const account = system.client("bank/accounts");
  async function assertGone(ids: readonly string[], wanted: readonly string[]): Promise<void> {
    await system.advance("1 min");
    for (const id of ids) assert.equal(system.read("bank/accounts")(id), undefined, id);
    assert.deepEqual([reports, system.deadLetters("bank")], [wanted, []]);
  }
  return { system, account, assertGone, [Symbol.asyncDispose]: () => system.stop() };
}

for (const [removal, refusal] of [
  ["erase", "MK_ERASED"],
  ["end", "MK_NO_SUCH_KEY"],
] as const) {
  test(`a handler starts work and calls ${removal}(): only its effect runs, and its caller is answered`, async () => {
    await using node = await start();
    const outcomes: string[] = [];
    for (const sort of sorts) {
      await node.account(sort).open();
      outcomes.push(await outcomeOf(node.account(sort).leave(sort, removal)));
    }
    assert.deepEqual(outcomes, ["ok", "ok", refusal, refusal, "ok", "ok", "ok"]);
    await node.assertGone(sorts, ["effect"]);
  });

  test(`a timer sends its key a message and calls ${removal}()`, async () => {
    await using node = await start();
    await node.account("a").open();
    await node.account("a").leaveLater(removal);
    await node.assertGone(["a"], []);
  });

  test(`restarted() calls ${removal}() in a turn whose request is deferred, and the request is refused`, async () => {
    await using node = await start(false);
    await node.account("a").open();
    await node.account("a").leaveAtRestart(removal);
    node.system.crash("bank", { downMs: 0 });
    assert.equal(await outcomeOf(node.account("a").never()), refusal);
    await node.assertGone(["a"], []);
  });
}

for (const sleep of [false, true])
  test(`upgraded() sends its key a message and erases the key, which ${sleep ? "sleeps" : "is awake"}`, async () => {
    await using node = await start(sleep);
    await node.account("a").open();
    await node.system.advance("1 min");
    await node.system.upgrade("bank", accounts(2, sleep));
    await node.assertGone(["a"], []);
  });
