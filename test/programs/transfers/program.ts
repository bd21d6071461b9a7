/** A handler that charges, moves money and may be refused, inside a `try` whose block refunds. It is plain data, drawn from a seed. */
import { Random } from "../../lib/random.ts";

export const stores = ["field", "privateField", "map", "alias", "account"] as const;
export type Store = (typeof stores)[number];

const options = {
  /** How the block gets the receipt. "copy" is a field that is assigned in a statement of its own. */
  receipt: ["id", "variable", "field", "pattern", "flag", "list", "copy"],
  /** The charge is awaited inside the `try`, or before it. */
  charge: ["inside", "inside", "before"],
  wait: ["effect", "limit", "helper", "join"],
  /** Who runs the steps. */
  mover: ["handler", "method", "asyncMethod"],
  block: ["catch", "finally", "recovers"],
  refund: ["sends", "starts", "awaits", "sleepsFirst"],
  /** How a `catch` block passes the error on. */
  rethrow: ["throw", "throw", "switch", "promise", "method"],
  /** What stands around the method with the `try`. */
  caller: ["none", "awaits", "rethrows", "reports"],
  error: ["rejection", "rejection", "bug", "none"],
  failure: ["answer", "hold"],
  /** The process is killed while the charge is under way, and again after it. */
  crashes: [false, true],
} as const;

export type Program = { readonly [K in keyof typeof options]: (typeof options)[K][number] } & {
  readonly seed: number;
  /** Each moves 10 cents out of the first store, and then into the second. */
  readonly moves: readonly (readonly [from: Store, to: Store])[];
  /** The number of single steps that come before the error. */
  readonly stepsBeforeError: number;
};

export function drawProgram(seed: number): Program {
  const random = new Random(seed);
  const choices = Object.entries(options).map(([name, values]) => [name, random.from<unknown>(values)]);
  const moves = Array.from({ length: 1 + random.below(2) }, () => [random.from(stores), random.from(stores)]);
  return { ...Object.fromEntries(choices), seed, moves, stepsBeforeError: random.below(2 * moves.length + 1) };
}

const additions: Readonly<Record<Store, (cents: number) => string>> = {
  field: (cents) => `this.field += ${cents};`,
  privateField: (cents) => `this.#field += ${cents};`,
  map: (cents) => `this.map.set("cents", this.map.get("cents") + ${cents});`,
  alias: (cents) => `alias.cents += ${cents};`,
  account: (cents) => `direct(Account, this.id, "a").add(${cents});`,
};

const waits: Readonly<Record<Program["wait"], string>> = {
  effect: `await this.turn.outside("charge")`,
  limit: `await this.turn.within("1 h", this.turn.outside("charge"))`,
  helper: "await this.charge()",
  join: "(await Promise.all([this.charge(), 0]))[0]",
};

/** The statements that charge, and the expression with which the block gets the receipt. */
function chargeOf({ receipt, wait }: Program): readonly [string, string] {
  const awaited = waits[wait];
  const texts = {
    id: [`${awaited};`, `"r1"`],
    variable: [`receipt = ${awaited};`, "receipt"],
    field: [`this.receipt = ${awaited};`, "this.receipt"],
    pattern: [`[this.receipt] = await Promise.all([this.charge()]);`, "this.receipt"],
    flag: [`${awaited}; isCharged = true;`, `(isCharged ? "r1" : "")`],
    list: [`receipts.push(${awaited});`, "receipts.join()"],
    copy: [`receipt = ${awaited}; this.receipt = receipt;`, "this.receipt"],
  } as const;
  return texts[receipt];
}

/** The text of a class `Till`. It may use `Service`, `Account`, `direct`, and `check`, which throws the error. */
export function sourceOf(program: Program): string {
  const [charge, receipt] = chargeOf(program);
  const steps = program.moves.flatMap(([from, to]) => [additions[from](-10), additions[to](10)]);
  steps.splice(program.stepsBeforeError, 0, "check();");
  const moves = { handler: steps.join(" "), method: "this.move(alias);", asyncMethod: "await this.moveAsync(alias);" };
  const refund = {
    sends: `this.turn.outside("refund", ${receipt});`,
    starts: `void this.refundLater(${receipt});`,
    awaits: `await this.turn.outside("refund", ${receipt});`,
    sleepsFirst: `await this.turn.sleep(5); this.turn.outside("refund", ${receipt});`,
  }[program.refund];
  const rethrow = {
    throw: "throw error;",
    switch: `switch (error.name) { case "RangeError": throw new Error("other"); default: throw error; }`,
    promise: "return Promise.reject(error);",
    method: "this.fail(error);",
  }[program.rethrow];
  const blocks = {
    catch: `catch (error) { ${refund} ${rethrow} }`,
    finally: `finally { ${refund} }`,
    recovers: `catch { ${refund} }`,
  };
  const callers = {
    none: "return this.transfer();",
    awaits: "await this.transfer();",
    rethrows: "try { await this.transfer(); } catch (error) { this.failures++; throw error; }",
    reports: `try { await this.transfer(); } catch (error) { this.turn.outside("report"); throw error; }`,
  };
  const [before, inside] = program.charge === "before" ? [charge, ""] : ["", charge];
  return `class Till extends Service {
    static messages = { open: { creates: true }, run: true, balances: true };
    field = 100; #field = 100; map = new Map([["cents", 100]]); box = { cents: 100 }; receipt = ""; failures = 0;
    constructor(id) { super(); this.id = id; }
    open() { direct(Account, this.id, "a").add(100); }
    balances() {
      const account = direct(Account, this.id, "a").add(0);
      return { field: this.field, privateField: this.#field, map: this.map.get("cents"), alias: this.box.cents, account };
    }
    async run() { ${callers[program.caller]} }
    async transfer() {
      const alias = this.box, receipts = [];
      let receipt = "", isCharged = false;
      ${before}
      try { ${inside} ${moves[program.mover]} } ${blocks[program.block]}
    }
    async charge() { return await this.turn.outside("charge"); }
    async refundLater(receipt) { await this.turn.sleep(5); await this.turn.outside("refund", receipt); }
    fail(error) { throw error; }
    move(alias) { ${steps.join(" ")} }
    async moveAsync(alias) { ${steps.join(" ")} }
  }`;
}
