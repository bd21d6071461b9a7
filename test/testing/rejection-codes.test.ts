/**
 * Goal: the code in the details of a Rejection is its `code` wherever it arrives, and is never taken for one of MaceKen's.
 * Method: a service that refuses with the details it is given, called in each way.
 */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { client, isRejection, MaceKenError, ref, Rejection, Service, startNode, type Messages } from "maceken";
import { call, simulate, world } from "maceken/sim";
import { startSystem } from "maceken/testing";
import { scratchDirectory } from "../lib/scratch.ts";
import { appOf } from "../lib/services.ts";

class Door extends Service {
  static readonly messages: Messages<Door> = { refuse: true, ask: true, keep: true, kept: true };
  #kept: Rejection[] = [];

  refuse(details: unknown): void {
    throw new Rejection("no", details);
  }
  async ask(node: string, details: unknown): Promise<unknown> {
    try {
      return await ref<Door>(`${node}/door`).refuse(details);
    } catch (error) {
      return isRejection(error) && error.code;
    }
  }
  keep(): void {
    // As 0.2.0 has stored them.
    const old = [new Rejection("no", { code: "OLD" }), new Rejection("no", { code: "FROZEN" })];
    for (const each of old) delete each.code;
    this.#kept = [new Rejection("no", { code: "NEW" }), old[0]!, Object.freeze(old[1]!), new Rejection("no")];
  }
  kept(): unknown[] {
    return this.#kept.map((each) => "code" in each && each.code);
  }
}
const doors = appOf({ door: Door });
const folder = scratchDirectory("rejection-codes");

for (const code of ["SHUT", "MK_OVERLOADED", "MK_HELD_BACK", 404]) {
  const refusal = { name: "Rejection", code, details: { code } };
  test(`${code} arrives in a test, at a peer and in the same node`, async () => {
    await using system = await startSystem({ a: doors, b: doors });
    const door = system.client("a/door");
    await assert.rejects(door.refuse({ code }), refusal);
    assert.deepEqual([await door.ask("a", { code }), await door.ask("b", { code })], [code, code]);
  });

  test(`${code} is an answer for a simulated client`, async () => {
    const clients = { ann: [call<Door>("a/door").refuse({ code })] };
    const { violation, answers } = await simulate(world({ nodes: { a: doors }, clients }), { seeds: 1, faults: [] });
    assert.equal(violation, undefined);
    assert.equal(answers.get("ann")![0]!.outcome.error?.code, code);
  });

  test(`${code} arrives at both clients, also as a stored answer`, async () => {
    for (const _ of ["first", "stored"]) {
      const data = join(folder, String(code));
      await using node = await startNode({ name: "a", app: doors, data, http: "127.0.0.1:0", onNote() {} });
      await assert.rejects(node.client("door", { idempotencyKey: "one" }).refuse({ code }), refusal);
      await assert.rejects(client<Door>(`http://127.0.0.1:${node.address.http!.port}/door`).refuse({ code }), refusal);
    }
  });
}

test("stored Rejections have their codes after a restart, also those of earlier versions", async () => {
  await using system = await startSystem({ a: doors });
  await system.client("a/door").keep();
  for (const _ of [1, 2]) {
    system.crash("a");
    await system.advance("2 s");
    assert.deepEqual(await system.client("a/door").kept(), ["NEW", "OLD", "FROZEN", false]);
  }
});

test("a Rejection without a code has no such property, and a subclass keeps its own", () => {
  for (const details of [undefined, null, "text", {}, { code: {} }])
    assert.ok(!("code" in new Rejection("no", details)));
  class Field extends Rejection {
    readonly code = 7;
  }
  class Getter extends Rejection {
    get code(): string {
      return "OWN";
    }
  }
  class Assigned extends Rejection {
    code: string;
    constructor() {
      super("no", { code: "OTHER" });
      this.code = "ASSIGNED";
    }
  }
  const all = [new Field("no", { code: "OTHER" }), new Getter("no", { code: "OTHER" }), new Assigned()];
  assert.deepEqual(
    all.map(({ code }) => code),
    [7, "OWN", "ASSIGNED"],
  );
});

test("isRejection tells a Rejection from an error with the same code, and its details are unknown", () => {
  const errors = [
    new Rejection("no", { code: "MK_USAGE" }),
    new MaceKenError("MK_USAGE", "no"),
    { code: "MK_USAGE" },
    null,
  ];
  assert.deepEqual(
    errors.map((error) => isRejection(error, "MK_USAGE")),
    [true, false, false, false],
  );
  const error: unknown = errors[0];
  assert.ok(!isRejection(error, "OTHER"));
  // @ts-expect-error they are unknown
  if (isRejection(error)) void error.details.code;
  if (error instanceof Rejection) assert.equal(error.details.code, error.code);
});
