/**
 * Goal: a heavy owner is slowed down only where it adds waiting work, and delays no other owner through a shared service or a channel.
 * Method: kernels with a tiny budget, whose provider never answers. No time passes unless a test says so.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { app, effect, type Messages, ref, Service } from "#maceken/index.js";
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import type { AppDefinition } from "#maceken/service/app.js";
import fc from "../lib/fast-check.ts";
import { KernelWorld } from "../lib/kernel-world/world.ts";
import { KernelOnFiles, shown } from "../lib/kernel-on-files.ts";
import { forgetSenders, org, range, seat } from "./tenants.ts";

const effects = { mail: effect(async (_, text: string) => text) };
let seen: { readonly to: string; readonly text: string }[] = [];

type Send = readonly [to: string, method: "mail" | "note", text?: string];
const actor = (name: string) => ref<Actor>(`node/${name}`);

class Actor extends Service<typeof effects> {
  static readonly messages: Messages<Actor> = {
    fill: true,
    mail: true,
    note: true,
    send: true,
    ask: true,
    later: true,
    loop: true,
    getName: { readOnly: true },
    askName: true,
  };
  readonly name: string;
  constructor(name: string) {
    super();
    this.name = name;
  }
  fill() {
    for (const _ of range(20)) void this.turn.outside("mail", "x".repeat(100_000));
  }
  mail(text: string) {
    void this.turn.outside("mail", "");
    this.note(text);
  }
  note(text: string) {
    seen.push({ to: this.name, text });
  }
  send(sends: readonly Send[]) {
    for (const [to, method, text = ""] of sends) void actor(to)[method](text);
  }
  /** Calls the first service, which calls the next one. */
  async ask([first, ...rest]: string[]): Promise<string> {
    return first === undefined ? "done" : await actor(first).ask(rest);
  }
  getName() {
    return this.name;
  }
  async askName(of: string): Promise<string> {
    return await actor(of).getName();
  }
  later(sends: readonly Send[]) {
    for (const send of sends) this.turn.schedule(this.send, 1_000, [send]);
  }
  async loop(rounds: number) {
    for (let round = 0; round < rounds; round++) {
      await actor("audit").ask([]);
      this.mail("");
    }
  }
}
class Tenant extends Actor {}
class Member extends Actor {
  constructor(tenant: string, id: string) {
    super(`${tenant}/${id}`);
  }
}

const actors = () =>
  app({ version: 1 })
    .service("audit", () => new Actor("audit"))
    .service("gateway", () => new Actor("gateway"))
    .keyed("orgs/:org", Tenant)
    .keyed("orgs/:org/seats/:id", Member)
    .outside(effects);

const big = org("big");
const small = org("small");
const backlogBytes = 2_000_000;
const shortage = { shortage: "memory is short", isPaused: false };
const toBig = (method: Send[1], keys = 4, text = ""): Send[] =>
  range(100).map((at) => [seat("big", at % keys), method, `${at} ${text}`]);

function withHeavyOwner(sleeps = false): KernelOnFiles {
  const node = new KernelOnFiles(actors(), {
    audit: "off",
    limits: { backlogBytes },
    sleepsNow: () => sleeps,
  });
  node.call(`${big}.fill`);
  assert.ok(node.kernel.backlog.isHeavy(big));
  seen = [];
  return node;
}

describe("a light owner is answered at once", () => {
  for (const shared of ["audit", org("common")])
    for (const sleeps of [false, true])
      test(`by ${shared}, for which the heavy owner has a message${sleeps ? ", while keys sleep" : ""}`, () => {
        const node = withHeavyOwner(sleeps);
        node.call(`${big}.send`, [[...toBig("mail"), [shared, "note"], ...toBig("mail")]]);
        assert.equal(seen.length, 5);
        assert.equal(node.call(`${small}.ask`, [["gateway", shared]]), "done");
        assert.equal(seen.length, 6, "only the messages in the way have run");
        node.pass(12_000);
        assert.equal(seen.length, 201);
      });

  for (const path of [["gateway"], ["gateway", "audit"], [seat("big", 3)]])
    test(`through ${path.join(" and ")}, while the gateway's messages to the heavy owner wait`, () => {
      const node = withHeavyOwner();
      node.call("gateway.send", [toBig("mail")]);
      assert.equal(seen.length, 5);
      assert.equal(node.call(`${small}.ask`, [path]), "done");
    });

  test("by the heavy owner, whose own messages wait", () => {
    const node = withHeavyOwner();
    node.call(`${big}.send`, [toBig("mail")]);
    assert.equal(node.call(`${small}.ask`, [[big]]), "done");
  });

  for (const hasSenders of [true, false])
    test(`after a restart, if the stored messages have ${hasSenders ? "" : "no "}senders`, (t) => {
      const forgetting = hasSenders ? undefined : forgetSenders(t);
      const node = withHeavyOwner();
      node.call(`${big}.send`, [[...toBig("mail"), ["audit", "note"]]]);
      forgetting?.restore();
      node.restart();
      assert.equal(node.call(`${small}.ask`, [["audit"]]), "done");
    });
});

test("in a shortage, a call passes the messages to the heavy owner, and none of them runs", () => {
  const node = withHeavyOwner();
  node.setMemory(shortage);
  for (const method of ["note", "mail"] as const) {
    node.call("gateway.send", [toBig(method)]);
    assert.deepEqual([node.call(`${small}.ask`, [["gateway"]]), seen.length], ["done", 0]);
  }
  node.setMemory({ shortage: undefined, isPaused: false });
  node.pass(20_000);
  assert.equal(seen.length, 200);
});

test("in a shortage, another owner can still read from the heavy one", () => {
  const node = withHeavyOwner();
  node.setMemory(shortage);
  for (const _ of range(10)) assert.equal(node.call(`${small}.askName`, [big]), "big");
});

test("a loop through a shared service is slowed down, and stops in a shortage", () => {
  const node = withHeavyOwner();
  node.call(`${big}.loop`, [1_000]);
  node.pass(1_000);
  assert.ok(seen.length >= 20 && seen.length <= 30, `${seen.length} rounds have run`);
  node.setMemory(shortage);
  node.pass(10_000);
  assert.equal(node.call(`${small}.ask`, [["audit"]]), "done");
  assert.ok(seen.length <= 40, `${seen.length} rounds have run`);
});

for (const path of [["gateway"], ["gateway", "audit"]])
  test(`a call through ${path.join(" and ")} overtakes the messages to the heavy owner`, () => {
    const node = withHeavyOwner();
    node.call("gateway.send", [toBig("mail")]);
    assert.equal(node.call(`${small}.ask`, [path]), "done");
    assert.equal(seen.length, 5);
  });

test("large messages that wait for the heavy owner do not make their sender heavy", () => {
  const node = withHeavyOwner();
  node.call("gateway.send", [toBig("mail", 4, "x".repeat(10_000))]);
  node.pass(300);
  node.setMemory(shortage);
  assert.equal(node.call("gateway.ask", [[]]), "done");
});

test("messages between light owners never wait, and only those to the heavy owner are overtaken", async () => {
  const name = fc.constantFrom(big, seat("big", 1), small, "audit", "gateway");
  const requests = fc.array(fc.tuple(name, fc.array(name, { maxLength: 15, size: "max" }), fc.boolean()), {
    minLength: 5,
  });
  const ownerOf = (service: string): string => (service.startsWith(big) ? big : service);
  await fc.assert(
    fc.property(requests, (drawn) => {
      const node = withHeavyOwner();
      let count = 0;
      for (const [from, targets, meetsShortage] of drawn) {
        const sends = targets.map((to): Send => [to, "mail", `${ownerOf(from)} ${count++}`]);
        node.call(`${from}.send`, [sends]);
        for (const [to, , text] of sends)
          if (ownerOf(from) !== big && ownerOf(to) !== big) assert.ok(seen.some((each) => each.text === text));
        if (!meetsShortage) continue;
        node.setMemory(shortage);
        node.call(`${small}.ask`, [[from, "audit"]]);
        node.setMemory({ shortage: undefined, isPaused: false });
      }
      node.pass(10_000);
      assert.equal(seen.length, count);
      const last = new Map<string, number>();
      for (const { to, text } of seen) {
        const [from, number] = text.split(" ");
        const mayBePassed = to.startsWith("big");
        for (const group of [mayBePassed ? `from ${from} to big` : `from ${from}`, `to ${to}`]) {
          assert.ok(Number(number) > (last.get(group) ?? -1), `${number} came late ${group}`);
          last.set(group, Number(number));
        }
      }
    }),
    { numRuns: 15 },
  );
});

test(`a heavy owner's timers and messages that add no work are not slowed down `, () => {
  const node = withHeavyOwner(true);
  node.call(`${seat("big", "timers")}.later`, [toBig("note")]);
  node.pass(1_001);
  assert.equal(seen.length, 100);
  node.call("gateway.send", [[...toBig("mail").slice(0, 5), ...toBig("note")]]);
  assert.equal(seen.length, 205);
});

describe("the channel from a peer", () => {
  function connected(limits: Partial<KernelLimits> = {}) {
    const world = new KernelWorld(() => 0);
    world.perform = () => undefined;
    const options = {
      app: actors() as unknown as AppDefinition,
      limits: { backlogBytes, inboxMemoryBytes: 50_000, ...limits },
    };
    const node = world.add("node", { ...options, dials: [] });
    const peer = world.add("peer", { ...options, dials: ["node"] });
    world.request(node, { service: big, method: "fill", args: [] });
    world.run(1_000);
    seen = [];
    const call = (method: string, argument: unknown): unknown => {
      const request = world.request(peer, { service: small, method, args: [argument] });
      world.run(100);
      return shown(peer.answers.get(request)?.at(-1));
    };
    return { world, node, call };
  }

  for (const [keys, bytes] of [
    [1, 1_000],
    [100, 1_000],
    [4, 60_000],
  ] as const)
    test(`keeps moving behind messages of ${bytes} bytes to ${keys} keys of the heavy owner`, () => {
      const { world, node, call } = connected();
      call("send", toBig("mail", keys, "x".repeat(bytes)));
      assert.equal(call("ask", ["audit"]), "done");
      assert.ok(node.kernel!.state.local.size * bytes <= 50_000);
      if (bytes === 1_000) assert.ok(seen.length < 80, `${seen.length} messages have run`);
      world.run(5_000);
      const numbers = seen.filter(({ to }) => to === "big/0").map(({ text }) => Number.parseInt(text, 10));
      assert.deepEqual([seen.length, numbers], [100, range(100 / keys).map((at) => at * keys)]);
    });

  test("brings a call to the heavy owner behind the messages that wait, also after a crash", () => {
    const { world, node, call } = connected();
    call("send", toBig("mail", 1));
    world.crash(node, "all");
    world.start(node);
    world.run(1_000);
    assert.ok(seen.length < 50, `${seen.length} messages have run`);
    assert.deepEqual([call("ask", [seat("big", 0)]), seen.length], ["done", 100]);
  });

  test("is slowed down for messages that add no work only above the operator's budget", () => {
    connected().call("send", toBig("note"));
    assert.equal(seen.length, 100);
    connected({ pinnedBytes: backlogBytes }).call("send", toBig("note"));
    assert.ok(seen.length <= 10, `${seen.length} messages have run`);
  });

  test("brings a read to the heavy owner in a shortage", () => {
    const { world, node, call } = connected();
    world.lackMemory(node, shortage.shortage);
    assert.equal(call("askName", big), "big");
  });

  test("adds no more than one allowance of work in a shortage", () => {
    const { world, node, call } = connected();
    world.lackMemory(node, shortage.shortage);
    call("send", toBig("mail", 4, "x".repeat(1_000)));
    world.run(5_000);
    assert.equal(seen.length, 5);
    world.lackMemory(node, undefined);
    assert.equal(call("ask", ["audit"]), "done");
  });
});
