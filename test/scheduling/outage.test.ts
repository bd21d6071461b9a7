/**
 * Goal: while a provider is down, a small tenant's logins through a shared service are answered, and do not let a large tenant queue more.
 * Method: a kernel with a tiny budget. Each kind of producer sends pages of mails along each route through the shared services.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, type Messages, ref, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";
import { org, range } from "./tenants.ts";

const effects = { mail: effect(async (_, text: string) => text), page: effect(async () => true) };
const pageSize = 20;
const pageCount = 8;

interface Route {
  /** The shared services that a mail passes, and those that a login passes. */
  readonly mail: readonly string[];
  readonly login: readonly string[];
  readonly isToMember?: boolean;
  readonly isAwaited?: boolean;
  readonly forwards?: boolean;
}
let route: Route;
let mailed: [tenant: string, number: number][];
const hub = (name: string) => ref<Hub>(`node/${name}`);

class Hub extends Service {
  static readonly messages: Messages<Hub> = { relay: true, check: true, forward: true };
  async relay(hop: number, tenant: string, number: number): Promise<void> {
    const next = route.mail[hop];
    if (next !== undefined) return await hub(next).relay(hop + 1, tenant, number);
    const mailing = route.isToMember ? ref(Member, tenant, "1").mail(number) : ref(Tenant, tenant).mail(number);
    if (route.isAwaited) await mailing;
  }
  async check(hop: number): Promise<string> {
    const next = route.login[hop];
    return next === undefined ? "welcome" : await hub(next).check(hop + 1);
  }
  forward(): unknown {
    return hub(route.login[1]!).check(2);
  }
}

class Mailbox extends Service<typeof effects> {
  static readonly messages: Messages<Mailbox> = { mail: true };
  readonly tenant: string;
  constructor(tenant: string) {
    super();
    this.tenant = tenant;
  }
  mail(number: number): void {
    mailed.push([this.tenant, number]);
    void this.turn.outside("mail", "x".repeat(4_000));
  }
}

class Member extends Mailbox {
  constructor(tenant: string, _id: string) {
    super(tenant);
  }
}

class Tenant extends Mailbox {
  static override readonly messages: Messages<Tenant> = {
    mail: true,
    login: true,
    sendPage: true,
    loop: true,
    twoLoops: true,
    timers: true,
    selfMessages: true,
    effectLoop: true,
  };
  pages = 0;
  async login(): Promise<unknown> {
    const first = hub(route.login[0]!);
    return await (route.forwards ? first.forward() : first.check(1));
  }
  private nextPage() {
    const first = pageSize * this.pages++;
    return range(pageSize).map((at) => hub(route.mail[0]!).relay(1, this.tenant, first + at));
  }
  sendPage(): void {
    this.nextPage();
  }
  async loop(): Promise<void> {
    while (this.pages < pageCount) await Promise.all(this.nextPage());
  }
  async twoLoops(): Promise<void> {
    await Promise.all([this.loop(), this.loop()]);
  }
  timers(): void {
    this.sendPage();
    if (this.pages < pageCount) this.turn.schedule(this.timers, 10);
  }
  selfMessages(): void {
    this.sendPage();
    if (this.pages < pageCount) this.turn.send(this.selfMessages);
  }
  async effectLoop(): Promise<void> {
    while (this.pages < pageCount) {
      this.sendPage();
      await this.turn.outside("page");
    }
  }
}

/** Without `sleep`, the mails stay in memory, as they do while a try hangs and keeps their key awake. */
const shop = (sleep: boolean) =>
  app({ version: 1 })
    .service("front", () => new Hub())
    .service("back", () => new Hub())
    .keyed("orgs/:org", Tenant, { sleep })
    .keyed("orgs/:org/members/:id", Member, { sleep })
    .outside(effects);

function inOutage(chosen: Route): KernelOnFiles {
  route = chosen;
  mailed = [];
  const node = new KernelOnFiles(shop(false), {
    audit: "off",
    limits: { pinnedBytes: 100_000, turnsPerStep: 4 },
  });
  node.operate({ kind: "pauseEffect", name: "mail" });
  return node;
}

function logIn(node: KernelOnFiles, everyMs: number): void {
  for (const _ of range(pageCount)) {
    assert.equal(node.call(`${org("small")}.login`), "welcome");
    node.finishEffects();
    node.pass(everyMs);
  }
}

function assertDrains(node: KernelOnFiles, tenants: readonly string[], pages = pageCount): void {
  node.setMemory({ shortage: undefined, isPaused: false });
  node.operate({ kind: "resumeEffect", name: "mail" });
  for (const _ of range(100)) {
    node.finishEffects();
    node.pass(250);
  }
  for (const tenant of tenants) {
    const numbers = mailed.filter(([to]) => to === tenant).map(([, number]) => number);
    assert.deepEqual(numbers, range(pages * pageSize));
  }
  assert.deepEqual([node.kernel.state.local.size, node.kernel.state.effects.size], [0, 0]);
}

const one = { mail: ["front"], login: ["front"] };
const chain = { mail: ["front", "back"], login: ["front", "back"] };
const onward = { mail: ["front"], login: ["front", "back"] };
const all = ["loop", "twoLoops", "timers", "selfMessages", "effectLoop"];
const routes: [title: string, route: Route, producers: string[]][] = [
  ["one service", one, all],
  ["a chain of services", chain, ["loop", "selfMessages"]],
  ["a chain that forwards the login", { ...chain, forwards: true }, ["loop"]],
  ["a chain, to a member", { ...chain, isToMember: true }, ["loop"]],
  ["a service that awaits each mail", { ...one, isAwaited: true }, ["loop"]],
  ["a service that passes the login on", onward, all],
  ["a service that passes the login on, to a member", { ...onward, isToMember: true }, ["loop", "selfMessages"]],
  ["a service that passes the login on, and awaits each mail", { ...onward, isAwaited: true }, ["loop"]],
];

for (const [title, chosen, producers] of routes)
  for (const producer of producers)
    test(`logins do not drive the producer ${producer} through ${title}`, () => {
      const node = inOutage(chosen);
      node.call(`${org("large")}.${producer}`);
      logIn(node, 100);
      const before = mailed.length;
      logIn(node, 0);
      assert.equal(mailed.length, before, "further logins add no mail");
      node.setMemory({ shortage: "memory is short", isPaused: false });
      logIn(node, 1_000);
      assert.ok(mailed.length <= 3 * pageSize, `${mailed.length} mails are queued`);
      assertDrains(node, ["large"]);
    });

test("several heavy tenants stay slowed down, also after a restart", () => {
  const node = inOutage(chain);
  const tenants = ["a", "b", "c"];
  for (const tenant of tenants) node.ask(`${org(tenant)}.loop`);
  logIn(node, 50);
  node.restart();
  logIn(node, 50);
  assert.ok(mailed.length <= 6 * pageSize, `${mailed.length} mails are queued`);
  assertDrains(node, tenants);
});

test("logins let none of the mails run that requests have left with the shared service", () => {
  const node = inOutage(one);
  for (const _ of range(4)) node.ask(`${org("large")}.sendPage`);
  node.settle();
  const before = mailed.length;
  logIn(node, 0);
  assert.ok(before < 2 * pageSize);
  assert.deepEqual([mailed.length, node.call(`${org("large")}.sendPage`)], [before, "MK_HELD_BACK"]);
  assertDrains(node, ["large"], 4);
});

test("a key with a backlog does not escape the backpressure by falling asleep", () => {
  route = one;
  mailed = [];
  const limits = { backlogBytes: 250_000, turnsPerStep: 4 };
  const node = new KernelOnFiles(shop(true), { audit: "off", limits, sleepsNow: () => mailed.length > 2 * pageSize });
  node.operate({ kind: "pauseEffect", name: "mail" });
  node.call(`${org("large")}.loop`);
  logIn(node, 50);
  assert.ok(mailed.length > 2 * pageSize && mailed.length <= 3 * pageSize, `${mailed.length} mails are queued`);
  assert.equal(node.kernel.state.effects.size, mailed.length);
  assertDrains(node, ["large"]);
});

test("a paused producer goes on after a minute, and is then paused for longer", () => {
  const node = inOutage(one);
  node.call(`${org("large")}.timers`);
  const pages = [50_000, 20_000, 200_000].map((ms) => {
    node.pass(ms);
    return mailed.length / pageSize;
  });
  assert.deepEqual(pages, [2, 3, 3]);
});
