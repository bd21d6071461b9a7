/**
 * Goal: an idempotency key is free again only if its request has left nothing, and a client is asked to repeat only if that can help (K10).
 * Method: handlers pay, and then fail in a later step with errors that would free the key at the first step. Each request is sent three
 * times. Simulated nodes.
 */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { app, type DurableEvent, type MaceKenError, ref, Service, type Messages, type Reply } from "#maceken/index.js";
import { statusOf } from "#maceken/node/http/http-errors.js";
import { startSystem } from "#maceken/testing/testing.js";
import { codeOf, type TestNode, TestWorld } from "../lib/test-world.ts";

type Refusal = "isGuarded" | "isDeferred" | "isUnknown" | "failsLater";

class Vault extends Service {
  static readonly messages: Messages<Vault> = {
    isGuarded: { guard: (vault) => vault.isOpen },
    isDeferred: { guard: (vault) => vault.isOpen, otherwise: "defer" },
    failsLater: true,
    open: true,
  };
  isOpen = false;
  runs = 0;

  isGuarded(): void {}
  isDeferred(): void {}
  async failsLater(): Promise<void> {
    this.runs++;
    await this.turn.sleep(1);
    throw new Error("a bug");
  }
  open(): void {
    this.isOpen = true;
  }
}

const ask = (node: string, refusal: Refusal): Reply<void> =>
  ref<Record<Refusal, () => void>>(`${node}/vault`)[refusal]() as Reply<void>;

class Till extends Service {
  static readonly messages: Messages<Till> = {
    returnsReply: true,
    returnsReplyAfterWaiting: true,
    returnsReplyOfItself: true,
    returnsEvent: true,
    defersAnswer: true,
    paysInBackground: true,
    onlyReturnsReply: true,
  };
  paid = 0;
  starts = 0;

  restarted(): void {
    this.starts++;
  }
  returnsReply(node: string, refusal: Refusal): Reply<void> {
    this.paid++;
    return ask(node, refusal);
  }
  async returnsReplyAfterWaiting(node: string, refusal: Refusal): Promise<void> {
    this.paid++;
    await this.turn.sleep(1);
    return ask(node, refusal);
  }
  returnsReplyOfItself(node: string, refusal: Refusal): unknown {
    return this.turn.send(this.returnsReply, node, refusal);
  }
  returnsEvent(node: string, refusal: Refusal): unknown {
    this.paid++;
    const event = this.turn.event<void>();
    void this.relay(node, refusal, event);
    return event;
  }
  defersAnswer(node: string, refusal: Refusal): DurableEvent<void> {
    this.paid++;
    const answer = this.turn.event<void>();
    void this.relay(node, refusal, answer);
    return answer;
  }
  private async relay(node: string, refusal: Refusal, to: Pick<DurableEvent<void>, "reject">): Promise<void> {
    try {
      await ask(node, refusal);
    } catch (error) {
      to.reject(error as never);
    }
  }
  paysInBackground(node: string, refusal: Refusal): Reply<void> {
    void this.pay();
    return ask(node, refusal);
  }
  private async pay(): Promise<void> {
    await null;
    this.paid++;
  }
  onlyReturnsReply(node: string, refusal: Refusal): Reply<void> {
    return ask(node, refusal);
  }
}

const shop = app({ version: 1, failure: "answer" })
  .service("till", () => new Till())
  .service("vault", () => new Vault())
  .keyed("tills/:key", Till as new (key: string) => Till, { wasUnnamed: true })
  .http({ exactPaths: false });

/** No message can be deferred, so `isDeferred` fails with an error whose status is 503. */
function open(): Record<"a" | "b", TestNode> {
  const test = new TestWorld();
  const a = test.node("a", shop, ["b"], { maxDeferred: 0 });
  const b = test.node("b", shop, ["a"], { maxDeferred: 0 });
  test.pass(100);
  return { a, b };
}

const keys = { "a key": { key: "1" }, "a session": { session: { id: "s", number: 1, acknowledged: 0 } } };
const ways = Object.keys(Till.messages).filter((way) => way !== "onlyReturnsReply");
const codes = { isGuarded: "MK_GUARDED", isUnknown: "MK_METHOD_UNKNOWN", isDeferred: "MK_HANDLER_FAILED" };

describe("a request that pays, and fails in a later step, pays once", () => {
  for (const way of ways)
    it(way, () => {
      const { a } = open();
      let requests = 0;
      for (const node of ["a", "b"])
        for (const [refusal, code] of Object.entries(codes)) {
          requests++;
          for (let i = 0; i < 3; i++) {
            const outcome = a.call(`till.${way}`, [node, refusal], { key: `${requests}` });
            const error = outcome.error as MaceKenError;
            assert.deepEqual([codeOf(outcome), error.certainlyDidNotRun], [code, false], `${node} ${refusal}`);
            assert.notEqual(statusOf(error), 503);
          }
          assert.equal(a.service<Till>("till").paid, requests, `${node} ${refusal}`);
        }
    });

  it("in a key whose restarted() has changed it in the same turn", () => {
    const { a } = open();
    a.call("ann.returnsReply", ["a", "isGuarded"]);
    a.restart();
    for (let i = 0; i < 3; i++) a.call("ann.returnsReply", ["a", "isGuarded"], { key: "1" });
    const { paid, starts } = a.kernel.state.keyed!.get("ann") as Till;
    assert.deepEqual({ paid, starts }, { paid: 2, starts: 1 });
  });
});

describe("a request that is only forwarded", () => {
  for (const node of ["a", "b"] as const)
    for (const [what, key] of Object.entries(keys)) {
      it(`to ${node}, with ${what}, runs once if it fails there after an await`, () => {
        const nodes = open();
        for (let i = 0; i < 3; i++) nodes.a.call("till.onlyReturnsReply", [node, "failsLater"], key);
        assert.equal(nodes[node].service<Vault>("vault").runs, 1);
      });

      it(`to ${node}, with ${what}, can be repeated if it is refused there`, () => {
        const nodes = open();
        const repeat = (): string => codeOf(nodes.a.call("till.onlyReturnsReply", [node, "isDeferred"], key));
        assert.equal(repeat(), "MK_DEFER_FULL");
        nodes[node].call("vault.open");
        assert.equal(repeat(), "ok");
      });
    }
});

class Account extends Service {
  static readonly messages: Messages<Account> = { open: { creates: true }, pass: true, send: true, credit: true };
  balance = 100;

  constructor(_id: string) {
    super();
  }
  open(): void {}
  pass(from: string, to: string): Reply<void> {
    return ref(Account, from).send(to) as Reply<void>;
  }
  send(to: string): Reply<void> {
    this.balance--;
    return ref(Account, to).credit() as Reply<void>;
  }
  credit(): void {
    this.balance++;
  }
}

it("a chain of forwards through parts and sleeping keys runs once, if one of its links has paid", async () => {
  const bank = app({ version: 1 }).keyed("accounts/:id", Account);
  await using system = await startSystem({ bank }, { parts: { bank: 4 } });
  const names = ["ann", "bob", "cyd", "dan"];
  for (const name of names) await system.client("bank/accounts")(name).open();
  for (let round = 0; round < 2; round++) {
    for (const name of names) {
      const headers = { "content-type": "application/json", "idempotency-key": name };
      const body = JSON.stringify([name, `friend of ${name}`]);
      const request = new Request("http://localhost/accounts/ann/pass", { method: "POST", headers, body });
      const response = await system.fetch("bank", request);
      assert.deepEqual([response.status, response.headers.get("maceken-certainly-did-not-run")], [404, "false"]);
    }
    system.crash("bank");
    await system.advance("1 h");
  }
  assert.deepEqual(
    names.map((name) => system.read("bank/accounts")(name)!.balance),
    [99, 99, 99, 99],
  );
});
