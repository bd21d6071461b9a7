/**
 * Goal: `certainlyDidNotRun` is true only for calls that have left nothing, and never will. Method: every way in which a call can fail, for each
 * kind of caller; afterwards the code is repaired and all dead letters run again, and the state shows who was right. Simulated nodes.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  app,
  type DurableEvent,
  finalCall,
  MaceKenError,
  ref,
  Rejection,
  Service,
  type Messages,
  type Outcome,
  type Reply,
} from "#maceken/index.js";
import { idOf } from "#maceken/heap/objects/mark.js";
import type { KernelLimits } from "#maceken/kernel/contract/kernel-options.js";
import { waitingCalls } from "#maceken/turn/state/waiting-calls.js";
import { codeOf, type TestNode, TestWorld } from "../lib/test-world.ts";
import { appOf, Relay, script, Scripted } from "../lib/services.ts";

let isBroken = true;
const fail = (): void => {
  if (isBroken) throw new Error("a bug");
};

const effects = {
  fax: (_: []): string => {
    throw new MaceKenError("MK_HANDLER_FAILED", "not used: the world performs effects");
  },
};

/** Each message counts first, and then fails in its way, or asks the vault, which refuses. */
class Till extends Service<typeof effects> {
  static readonly messages: Messages<Till> = {
    atOnce: true,
    beforeItWaits: true,
    afterItWaited: true,
    refuses: true,
    refusesAfterItWaited: true,
    passesErrorOn: true,
    returnsReply: true,
    onlyReturnsReply: true,
    returnsEffect: true,
    defersAnswer: true,
    givesEffectUp: true,
    sleeps: true,
    waitsTooLong: true,
    isHeld: { failure: "hold" },
    isHeldAfterItWaited: { failure: "hold" },
    isPutOff: { guard: (till) => till.isOpen, otherwise: "defer" },
    isGuarded: { guard: () => false },
    isValidated: {
      args: [{ "~standard": { version: 1, vendor: "test", validate: () => ({ issues: [{ message: "no" }] }) } }],
    },
    isForHttp: { from: "http" },
    cannotBeSent: true,
    onlyWaits: true,
    onlySleeps: true,
    onlySleepsInJoin: true,
    paysWhenCancelled: true,
    isHeldAfterItOnlyWaited: { failure: "hold" },
    open: true,
  };
  paid = 0;
  isOpen = false;
  answer: DurableEvent<string> | undefined;

  atOnce(): void {
    this.paid++;
    fail();
  }
  async beforeItWaits(): Promise<void> {
    this.paid++;
    fail();
    await this.turn.sleep(5);
  }
  async afterItWaited(): Promise<void> {
    this.paid++;
    await this.turn.sleep(5);
    fail();
  }
  refuses(): void {
    this.paid++;
    throw new Rejection("no");
  }
  async refusesAfterItWaited(): Promise<void> {
    this.paid++;
    await this.turn.sleep(5);
    throw new Rejection("no");
  }
  async passesErrorOn(): Promise<string> {
    this.paid++;
    return await ref<Vault>("c/vault").isGuarded();
  }
  returnsReply(): Reply<string> {
    this.paid++;
    return ref<Vault>("c/vault").isGuarded() as Reply<string>;
  }
  onlyReturnsReply(): Reply<string> {
    return ref<Vault>("c/vault").isGuarded() as Reply<string>;
  }
  returnsEffect(): Reply<string> {
    this.paid++;
    return this.turn.outside("fax") as Reply<string>;
  }
  defersAnswer(): DurableEvent<string> {
    this.paid++;
    this.answer = this.turn.event<string>();
    this.turn.schedule(this.giveAnswer, 5);
    return this.answer;
  }
  private giveAnswer(): void {
    this.answer!.reject(new MaceKenError("MK_GUARDED", "closed for today"));
  }
  async givesEffectUp(): Promise<void> {
    this.paid++;
    await this.turn.outside("fax");
  }
  async sleeps(): Promise<void> {
    this.paid++;
    await this.turn.sleep("1 d");
  }
  async waitsTooLong(): Promise<void> {
    this.paid++;
    await this.turn.within(5, this.turn.sleep("1 d"));
  }
  isHeld(): void {
    this.atOnce();
  }
  async isHeldAfterItWaited(): Promise<void> {
    await this.afterItWaited();
  }
  isPutOff(): void {
    this.atOnce();
  }
  isGuarded(): void {
    this.paid++;
  }
  isValidated(_: string): void {
    this.paid++;
  }
  isForHttp(): void {
    this.paid++;
  }
  cannotBeSent(): unknown {
    this.paid++;
    return () => "a function";
  }
  async onlyWaits(): Promise<void> {
    await this.turn.sleep(5);
    this.atOnce();
  }
  async onlySleeps(): Promise<void> {
    await this.turn.sleep("1 d");
    this.paid++;
  }
  async onlySleepsInJoin(): Promise<void> {
    await Promise.all([this.onlySleeps(), this.turn.within("2 d", this.onlySleeps())]);
  }
  async paysWhenCancelled(): Promise<void> {
    try {
      await this.turn.sleep("1 d");
    } finally {
      this.paid++;
    }
  }
  async isHeldAfterItOnlyWaited(): Promise<void> {
    await this.onlyWaits();
  }
  open(): void {
    this.isOpen = true;
  }
}

class Vault extends Service {
  static readonly messages: Messages<Vault> = { isGuarded: { guard: () => false } };
  isGuarded(): string {
    return "";
  }
}

/** Makes final calls, and keeps their outcomes. */
class FinalCaller extends Service {
  static readonly messages: Messages<FinalCaller> = { ask: true };
  outcome: Outcome<unknown> | undefined;
  ask(way: Way): void {
    const send = ref<Till>("b/till")[way] as () => Reply<unknown>;
    this.turn.when(finalCall(send()), this.keep);
  }
  private keep(outcome: Outcome<unknown>): void {
    this.outcome = outcome;
  }
}

type Way = Exclude<keyof Till, keyof Service | "paid" | "isOpen" | "answer" | "open">;

const shop = app({ version: 1, failure: "answer" })
  .service("till", () => new Till())
  .service("vault", () => new Vault())
  .service("relay", () => new Relay())
  .service("final", () => new FinalCaller())
  .outside(effects);

interface Shop {
  readonly test: TestWorld;
  readonly a: TestNode;
  readonly b: TestNode;
}

function open(limits?: Partial<KernelLimits>): Shop {
  isBroken = true;
  const test = new TestWorld();
  const names = ["a", "b", "c"];
  const [a, b] = names.map((name) =>
    test.node(
      name,
      shop,
      names.filter((other) => other !== name),
      limits,
    ),
  ) as [TestNode, TestNode];
  test.world.perform = () => ({ ok: false, error: new MaceKenError("MK_OUTSIDE_FAILED", "no fax") });
  test.pass(100);
  return { test, a, b };
}

/** Ways to call `b/till`. Each returns how to find out what the caller was told. */
const callers: Readonly<Record<string, (shop: Shop, way: Way) => () => Outcome<unknown> | undefined>> = {
  "from outside": ({ b }, way) => {
    const request = b.ask(`till.${way}`);
    return () => b.answerOf(request);
  },
  "from outside, with a key": ({ b }, way) => {
    const request = b.ask(`till.${way}`, [], { key: "1" });
    return () => b.answerOf(request);
  },
  "from another node": ({ a }, way) => {
    a.ask("relay.ask", [`b/till.${way}`]);
    return () => a.service<Relay>("relay").outcomes.at(-1);
  },
  "from the same node": ({ b }, way) => {
    b.ask("relay.ask", [`b/till.${way}`]);
    return () => b.service<Relay>("relay").outcomes.at(-1);
  },
  "final, from another node": ({ a }, way) => {
    a.ask("final.ask", [way]);
    return () => a.service<FinalCaller>("final").outcome;
  },
  "final, from the same node": ({ b }, way) => {
    b.ask("final.ask", [way]);
    return () => b.service<FinalCaller>("final").outcome;
  },
};

/** What callers are told: "never ran", "may have run", or "refused", which is the word of the service. */
const expected: Readonly<Record<Way, string | Readonly<Record<string, string>>>> = {
  // Another node's message becomes a dead letter, and an operator may run it again, unless the call is final.
  atOnce: { outside: "never ran", final: "never ran", else: "may have run" },
  beforeItWaits: { outside: "never ran", final: "never ran", else: "may have run" },
  afterItWaited: "may have run",
  refuses: "refused",
  refusesAfterItWaited: "refused",
  passesErrorOn: "may have run",
  returnsReply: "may have run",
  onlyReturnsReply: "never ran",
  returnsEffect: "may have run",
  defersAnswer: "may have run",
  givesEffectUp: "may have run",
  sleeps: "may have run",
  waitsTooLong: "may have run",
  isHeld: { "from outside": "never ran", "from outside, with a key": "may have run", else: "nothing" },
  isHeldAfterItWaited: { outside: "may have run", else: "nothing" },
  isPutOff: { final: "never ran", outside: "may have run", else: "may have run" },
  onlyWaits: { final: "never ran", outside: "may have run", else: "may have run" },
  onlySleeps: { final: "never ran", outside: "may have run", else: "may have run" },
  onlySleepsInJoin: { final: "never ran", outside: "may have run", else: "may have run" },
  paysWhenCancelled: "may have run",
  isHeldAfterItOnlyWaited: { outside: "may have run", else: "nothing" },
  isGuarded: "never ran",
  isValidated: "never ran",
  isForHttp: { outside: "ok", else: "never ran" },
  cannotBeSent: { outside: "never ran", final: "never ran", else: "may have run" },
};

function inWords(outcome: Outcome<unknown> | undefined): string {
  if (outcome === undefined) return "nothing";
  if (outcome.ok) return "ok";
  if (outcome.error instanceof Rejection) return "refused";
  return outcome.error.certainlyDidNotRun ? "never ran" : "may have run";
}

function retryAll({ test, b }: Shop): void {
  isBroken = false;
  for (const id of b.kernel.state.dead.keys()) test.world.operate(b.node, { kind: "retryDeadLetter", id });
  test.pass(10_000);
}

describe("what callers are told of a call that", () => {
  for (const [caller, call] of Object.entries(callers)) {
    for (const way of Object.keys(expected) as Way[]) {
      it(`${way}, ${caller}`, () => {
        const open_ = open();
        const { test, b } = open_;
        const told = call(open_, way);
        test.pass(100);
        if (way === "isPutOff") b.ask("till.open");
        if (way === "sleeps" || way.startsWith("onlySleeps") || way === "paysWhenCancelled")
          for (const { promise } of waitingCalls(b.kernel.state))
            test.world.operate(b.node, { kind: "cancelCall", id: idOf(promise) });
        test.pass(10_000);
        const words = inWords(told());
        retryAll(open_);
        if (words === "never ran") assert.equal(b.service<Till>("till").paid, 0, "it has run");
        const wanted = expected[way];
        const side = caller.startsWith("from outside") ? "outside" : caller.startsWith("final") ? "final" : "else";
        assert.equal(words, typeof wanted === "string" ? wanted : (wanted[caller] ?? wanted[side] ?? wanted["else"]));
      });
    }
  }
});

describe("a final call that is held, and then dropped,", () => {
  for (const [way, words] of [
    ["isHeld", "never ran"],
    ["isHeldAfterItOnlyWaited", "never ran"],
    ["isHeldAfterItWaited", "may have run"],
  ] as const)
    it(`${words}: ${way}`, () => {
      const open_ = open();
      const { test, b } = open_;
      const told = callers["final, from another node"]!(open_, way);
      test.pass(10_000);
      for (const id of b.kernel.state.dead.keys()) test.world.operate(b.node, { kind: "dropDeadLetter", id });
      test.pass(100);
      assert.equal(inWords(told()), words);
    });
});

it("finalCall refuses what is not the reply to a message of this turn", () => {
  const misuse = script((self) => finalCall(self.turn.event() as unknown as Reply<unknown>));
  const node = new TestWorld().node("a", appOf({ it: Scripted }));
  assert.equal(codeOf(node.call("it.run", [misuse])), "MK_USAGE");
});

it("a held final call runs when it is retried, and its caller gets the answer", () => {
  const open_ = open();
  const told = callers["final, from another node"]!(open_, "isHeld");
  open_.test.pass(10_000);
  retryAll(open_);
  assert.deepEqual([inWords(told()), open_.b.service<Till>("till").paid], ["ok", 1]);
});
