/**
 * Goal: timers raise no false alarm and hide no mistake, and periodic ones leave a world finite and quiet. Method: small programs
 * whose possible ends are known.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { always, call, check, eventually, sometimes, world, type WorldOptions } from "#maceken/check/check.js";
import { app, ref, Service, type DurableEvent, type Timer } from "#maceken/index.js";
import { at, type effects, it, worldOf } from "./one-service.ts";

class Timers extends Service<typeof effects> {
  static readonly messages = Object.fromEntries(
    "set poll pair stale lease renew sweeping dirty reporting wait expiring measure chain retry busy"
      .split(" ")
      .map((name) => [name, true as const]),
  );
  log = "";
  count = 0;
  dirt = 0;
  timer: Timer | undefined;
  waiting: { readonly answer: DurableEvent<void>; readonly since: number } | undefined;
  set(...delays: number[]) {
    for (const delay of delays) this.turn.schedule(this.note, delay, `${delay} `);
  }
  private note(text: string) {
    this.log += text;
  }
  poll(limitMs: number) {
    this.turn.schedule(this.note, limitMs, "over");
    this.turn.schedule(this.polled, 1000);
  }
  private polled() {
    if (this.log !== "") return;
    this.count++;
    this.turn.schedule(this.polled, 1000);
  }
  pair() {
    this.turn.every(this.step, "1 s", 1);
    this.turn.every(this.step, "1 s", -1);
  }
  private step(by: number) {
    this.count = Math.min(3, this.count + by);
  }
  async stale() {
    this.timer = this.turn.schedule(this.note, 1, "first ");
    await this.turn.sleep(2);
    this.turn.send(this.cancelLate);
  }
  private cancelLate() {
    this.turn.schedule(this.note, 1, "second");
    this.timer!.cancel();
  }
  lease() {
    this.timer?.cancel();
    this.timer = this.turn.schedule(this.note, "10 s", "expired");
    ref<any>("b/it").renew();
  }
  renew() {
    ref<any>("a/it").lease();
  }
  sweeping() {
    this.turn.every(this.sweep, "1 min");
  }
  private sweep() {
    this.dirt = 0;
    this.waiting?.answer.resolve();
    this.waiting = undefined;
  }
  dirty() {
    this.dirt++;
  }
  reporting() {
    this.turn.every(this.report, { cron: "0 2 * * *" });
  }
  private report() {
    this.turn.outside("pay", ++this.count);
  }
  wait(withClock = false) {
    this.waiting = { answer: this.turn.event<void>(), since: withClock ? this.turn.now() : 0 };
    return this.waiting.answer;
  }
  expiring() {
    this.turn.every(this.expire, "1 min");
  }
  private expire() {
    if (this.waiting !== undefined && this.turn.now() - this.waiting.since > 30 * 86_400_000) this.sweep();
  }
  async measure() {
    const begun = this.turn.now();
    await this.turn.sleep("1 s");
    if (this.turn.now() - begun < 1000) throw new Error("too early");
  }
  chain() {
    this.count++;
    this.turn.schedule(this.chain, "1 d");
  }
  async retry() {
    while (this.dirt === 0) await this.turn.sleep("1 s");
  }
  busy() {
    for (;;) this.count++;
  }
}

const search = (calls: [string, ...unknown[]][], options: Omit<WorldOptions, "nodes"> = {}, limits = {}) =>
  check(
    worldOf(() => new Timers(), { clients: { ann: calls.map(([name, ...args]) => at[name]!(...args)) }, ...options }, [
      "a",
      "b",
    ]),
    limits,
  );
const inTheEnd = (isRight: (service: any) => boolean) => ({
  properties: [always("the end", (view) => !view.isQuiet || isRight(it(view)))],
});

async function ends(...calls: [string, ...unknown[]][]): Promise<string[]> {
  const found = new Set<string>();
  assert.equal(
    (
      await search(
        calls,
        inTheEnd(({ log }) => found.add(log).size > 0),
      )
    ).verdict,
    "holds",
  );
  return [...found].sort();
}

test("timers of one turn fire by their delays; between turns any time may pass", async () => {
  assert.deepEqual(await ends(["set", 10_000, 1000, 5000]), ["1000 5000 10000 "]);
  assert.deepEqual(await ends(["set", 10_000], ["set", 1000]), ["1000 10000 ", "10000 1000 "]);
  assert.deepEqual(await ends(["set", 1000], ["set", 10_000]), ["1000 10000 "]);
});

test("cancelling a timer that has fired leaves others alone", async () => {
  assert.deepEqual(await ends(["stale"]), ["first second"]);
});

for (const seconds of [5, 40])
  test(`a poll of each second runs fewer than ${seconds} times before a limit of as many`, async () => {
    const most = (count: number) => ({ properties: [always("few", (view) => it(view).count <= count)] });
    assert.equal((await search([["poll", seconds * 1000]], most(seconds - 1))).verdict, "holds");
    assert.equal((await search([["poll", seconds * 1000]], most(seconds - 2))).verdict, "violated");
  });

test("two timers with one period keep their order", async () => {
  const properties = [always("not behind", (view) => it(view).count >= 0)];
  assert.equal((await search([["pair"]], { properties })).verdict, "holds");
});

test("a timer that is always cancelled in time need not fire", async () => {
  const properties = [eventually("it expires", (view) => it(view).log !== "")];
  const { violation } = await search([["lease"]], { properties });
  assert.match(violation!.what, /repeat for ever/);
});

test("a handler that measures a timer's delay finds it", async () => {
  assert.equal((await search([["measure"]])).verdict, "holds with gaps");
});

test("a world with a sweeper is quiet, and the sweeper gets its chance", async () => {
  assert.equal(
    (
      await search(
        [["sweeping"], ["dirty"]],
        inTheEnd(({ dirt }) => dirt === 0),
      )
    ).verdict,
    "holds",
  );
  assert.equal(
    (
      await search(
        [["sweeping"], ["dirty"]],
        inTheEnd(({ dirt }) => dirt === 2),
      )
    ).verdict,
    "violated",
  );
  assert.equal((await search([["sweeping"], ["wait"]])).verdict, "holds");
});

test("a sweeper that goes by the clock gets its chance too", async () => {
  assert.equal((await search([["expiring"], ["wait", true]], {}, { maxStates: 300 })).verdict, "holds with gaps");
});

test("a nightly report does not make a world endless, and hides nothing about its end", async () => {
  const right = await search(
    [["reporting"], ["dirty"]],
    inTheEnd(({ dirt }) => dirt === 1),
  );
  assert.deepEqual([right.verdict, right.gaps.map(({ kind }) => kind)], ["holds with gaps", ["calendar", "firings"]]);
  assert.equal(
    (
      await search(
        [["reporting"], ["dirty"]],
        inTheEnd(({ dirt }) => dirt === 0),
      )
    ).verdict,
    "violated",
  );
  assert.equal((await search([["reporting"], ["wait"]])).violation?.property, "everything pending finishes");
});

test("liveness looks beyond the firings of a timer that was stopped", async () => {
  const until = (isTrue: (service: any) => boolean) => ({ properties: [eventually("it", (view) => isTrue(it(view)))] });
  const limits = { maxStates: 20_000 };
  assert.equal(
    (
      await search(
        [["reporting"]],
        until(({ count }) => count > 20),
        limits,
      )
    ).violation,
    undefined,
  );
  assert.match(
    (
      await search(
        [["reporting"]],
        until(({ dirt }) => dirt > 0),
        limits,
      )
    ).violation!.what,
    /only periodic/,
  );
});

test("what needs a few more firings is still found, and reached", async () => {
  const properties = [
    sometimes("five", (view) => it(view).count === 5),
    always("not six", (view) => it(view).count < 6),
  ];
  assert.equal((await search([["reporting"]], { properties })).violation?.property, "not six");
});

test("a client that waits for a retry which cannot succeed waits for ever", async () => {
  const { violation } = await search([["retry"]]);
  assert.match(violation!.what, /whatever happens next, client ann waits for a\/it\.retry/);
  const clients = { ann: [at["retry"]!()], bob: [at["dirty"]!()] };
  assert.equal((await search([], { clients })).verdict, "holds");
});

test("a timer that sets itself again is named as what goes on for ever", async () => {
  const { verdict, repeats, grows } = await search([["dirty"], ["chain"]], {}, { maxStates: 100 });
  assert.deepEqual([verdict, repeats], ["incomplete", ["a: it.chain by its timer"]]);
  assert.match(grows!.join(), /^a\/it\.count: \d+ -> \d+$/);
});

test("a time limit also ends a handler that never does, and the next search works", async () => {
  const { end, stoppedIn } = await search([["busy"]], {}, { maxSeconds: 0.2 });
  assert.deepEqual([end, stoppedIn], ["stopped", "a/it.busy"]);
  assert.match(new Error().stack!, /timers\.test\.ts/);
  assert.equal((await search([["dirty"]])).verdict, "holds");
});

test("a gap names the timer of a key by the key's path", async () => {
  class Club extends Service {
    static readonly messages = { found: true } as const;
    bills = 0;
    constructor(_name: string) {
      super();
    }
    found() {
      this.turn.every(this.bill.bind(this), { cron: "0 6 1 * *" });
    }
    private bill() {
      this.bills++;
    }
  }
  const nodes = { a: app({ version: 1 }).keyed("clubs/:name", Club) };
  const { gaps } = await check(world({ nodes, clients: { ann: [call<typeof Club>("a/clubs")("elm").found()] } }));
  assert.match(gaps.find(({ kind }) => kind === "firings")!.what, /: a\/clubs\/elm\.bill$/);
});
