/**
 * Goal: an outage pauses only the work of a tenant whose messages come back as effects. Method: mails pile up behind a shared service, while
 * the same tenant sends heartbeats in every way, and counts seconds.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, effect, type Messages, ref, Service } from "#maceken/index.js";
import { KernelOnFiles } from "../lib/kernel-on-files.ts";
import { org, range } from "./tenants.ts";

const effects = { mail: effect(async (_, text: string) => text), fetch: effect(async () => true) };
const shared = ref<Shared>("node/shared");
const tenant = () => ref(Tenant, "large");
let counts: { beats: number; seconds: number; mails: number; naps: number };

type Detour = "none" | "effect" | "sleep" | "member";

class Shared extends Service<typeof effects> {
  static readonly messages: Messages<Shared> = { render: true, ping: true, echo: true };
  async render(detour: Detour): Promise<void> {
    if (detour === "effect") await this.turn.outside("fetch");
    if (detour === "sleep") await this.turn.sleep(1);
    if (detour === "member") void tenant().tellMember();
    else void tenant().mail();
  }
  ping(): void {}
  echo(): void {
    void tenant().pong();
  }
}

class Member extends Service<typeof effects> {
  static readonly messages: Messages<Member> = { deliver: true, nap: true };
  constructor(_org: string, _id: string) {
    super();
  }
  deliver(): void {
    counts.mails++;
    void this.turn.outside("mail", "x".repeat(4_000));
  }
  async nap(): Promise<void> {
    await this.turn.sleep("5 s");
    counts.naps++;
  }
}

class Tenant extends Service<typeof effects> {
  static readonly messages: Messages<Tenant> = {
    mail: true,
    tellMember: true,
    pong: true,
    newsletter: true,
    begin: true,
    repeat: true,
    once: true,
    pingLoop: true,
    sleepLoop: true,
    effectLoop: true,
    selfMessages: true,
  };
  constructor(_org: string) {
    super();
  }
  mail(): void {
    counts.mails++;
    void this.turn.outside("mail", "x".repeat(4_000));
  }
  tellMember(): void {
    void ref(Member, "large", "1").deliver();
  }
  pong(): void {}
  newsletter(count: number, detour: Detour = "none"): void {
    for (const _ of range(count)) void shared.render(detour);
  }
  begin(): void {
    this.turn.every(this.second, "1 s");
  }
  private second(): void {
    counts.seconds++;
  }
  repeat(method: "ping" | "echo" | "pingPeer" | "page" | "pageToPeer", everyMs: number, detour: Detour = "none"): void {
    this.turn.every(this.fire, everyMs, method, detour);
  }
  private fire(method: "ping" | "echo" | "pingPeer" | "page" | "pageToPeer", detour: Detour): void {
    counts.beats++;
    if (method === "page") this.newsletter(20, detour);
    else if (method === "pingPeer") void ref<Shared>("peer/shared").ping();
    else if (method === "pageToPeer") for (const _ of range(20)) void ref<Shared>("peer/shared").render("none");
    else void shared[method]();
  }
  once(): void {
    this.turn.schedule(this.newsletter, 2_000, 40);
  }
  async pingLoop(): Promise<void> {
    for (; counts.beats < 100; counts.beats++) await shared.ping();
  }
  async sleepLoop(): Promise<void> {
    for (; counts.beats < 100; counts.beats++) await Promise.all([shared.ping(), this.turn.sleep(10)]);
  }
  async effectLoop(): Promise<void> {
    for (; counts.beats < 100; counts.beats++) {
      void shared.ping();
      await this.turn.outside("fetch");
    }
  }
  selfMessages(): void {
    void shared.ping();
    counts.beats++;
    if (counts.beats < 100) this.turn.send(this.selfMessages);
  }
}

/** The tenant begins its work on a message of this service, because its requests may be refused in the outage. */
class Starter extends Service {
  static readonly messages: Messages<Starter> = { start: true };
  start(method: string, ...args: unknown[]): void {
    if (method === "nap") void ref(Member, "large", "2").nap();
    else void Reflect.get(tenant(), method)(...args);
  }
}

function inOutage() {
  counts = { beats: 0, seconds: 0, mails: 0, naps: 0 };
  const shop = app({ version: 1 })
    .service("shared", () => new Shared())
    .service("starter", () => new Starter())
    .keyed("orgs/:org", Tenant, { sleep: false })
    .keyed("orgs/:org/members/:id", Member, { sleep: false })
    .outside(effects);
  const node = new KernelOnFiles(shop, { audit: "off", limits: { pinnedBytes: 100_000, turnsPerStep: 4 } });
  const pass = (seconds: number): void => {
    for (const _ of range(20 * seconds)) {
      node.finishEffects();
      node.pass(50);
    }
  };
  node.operate({ kind: "pauseEffect", name: "mail" });
  node.call(`${org("large")}.begin`);
  node.call(`${org("large")}.newsletter`, [60]);
  pass(3);
  assert.ok(node.kernel.queue.admission.producers.arePaused(org("large")), "the pause has begun");
  counts.seconds = 0;
  return { pass, start: (method: string, ...args: unknown[]) => node.call("starter.start", [method, ...args]) };
}

for (const heartbeat of ["ping", "echo", "pingPeer"])
  test(`a timer that sends ${heartbeat} stops no timer of its tenant`, () => {
    const { start, pass } = inOutage();
    start("repeat", heartbeat, 100);
    start("nap");
    pass(10);
    assert.deepEqual([counts.beats, counts.seconds, counts.naps], [100, 10, 1]);
  });

for (const loop of ["pingLoop", "sleepLoop", "effectLoop", "selfMessages"])
  test(`the heartbeats of ${loop} go on`, () => {
    const { start, pass } = inOutage();
    start(loop);
    pass(10);
    assert.deepEqual([counts.beats, counts.seconds], [100, 10]);
  });

test("a timer that has sent mails once stops no other timer", () => {
  const { start, pass } = inOutage();
  start("once");
  pass(10);
  assert.deepEqual([counts.mails, counts.seconds], [100, 10]);
});

for (const detour of ["none", "effect", "sleep", "member"] as const)
  test(`a timer is paused if its messages come back as mails, with the detour ${detour}`, () => {
    const { start, pass } = inOutage();
    start("repeat", "page", 500, detour);
    pass(10);
    assert.ok(counts.beats >= 1 && counts.beats <= 2, `it has fired ${counts.beats} times`);
  });

test("a timer sends no more messages to another node than its tenant could take back", () => {
  const { start, pass } = inOutage();
  start("repeat", "pageToPeer", 50);
  pass(10);
  assert.ok(counts.beats >= 8 && counts.beats <= 11, `it has sent ${20 * counts.beats} messages in 10 s`);
});
