/** Draws two versions of a shop and its bank. Each version is right by itself, and the second differs in a few choices. */
import { Random } from "../../lib/random.ts";

const choices = {
  /** The field `price` holds the cents divided by this. */
  unit: [1, 100],
  open: ["open", "pending"],
  /** Where the amount comes from: a literal, a local variable, or a field that is set at the beginning. */
  amount: ["literal", "variable", "field"],
  message: ["charge", "debit", "pay"],
  /** The awaits in their order, of which `C` is the charge. The others reserve, sleep and run an effect. */
  steps: ["C", "CS", "SC", "RC", "RSC", "CES", "ECS", "SCE", "RCS"],
  /** Whether the refund depends on a flag that the charge sets. */
  hasFlag: [false, true],
  isJob: [false, true],
  holds: [false, true],
  method: ["work", "work2"],
} as const;

export type Version = { readonly [Name in keyof typeof choices]: (typeof choices)[Name][number] };

export interface VersionPair {
  readonly seed: number;
  readonly old: Version;
  readonly present: Version;
  /** Whether the present version converts the stored values in `upgraded`. */
  readonly converts: boolean;
  readonly rollback: boolean;
}

export function drawPair(seed: number): VersionPair {
  const random = new Random(seed);
  const names = Object.keys(choices) as (keyof Version)[];
  const old = Object.fromEntries(names.map((name) => [name, random.from<unknown>(choices[name])])) as Version;
  const changed = Array.from({ length: 1 + random.below(3) }, () => random.from(names));
  const others = changed.map((name) => [
    name,
    random.from((choices[name] as readonly unknown[]).filter((each) => each !== old[name])),
  ]);
  return {
    seed,
    old,
    present: { ...old, ...Object.fromEntries(others) },
    converts: random.chance(35),
    rollback: random.chance(30),
  };
}

/** The text of an app's module, up to the expression of its app, and that expression. */
export type AppText = readonly [declarations: string, app: string];

export function textsOf(pair: VersionPair, which: "old" | "present"): Readonly<Record<"shop" | "bank", AppText>> {
  const { unit, open, amount, message, steps, hasFlag, isJob, holds, method } = pair[which];
  const converts = which === "present" && pair.converts;
  const cents = { literal: "500", variable: `price * ${unit}`, field: `this.price * ${unit}` }[amount];
  const awaits: Readonly<Record<string, string>> = {
    C: `await bank().${message}(${cents}); ${hasFlag ? "this.charged = true;" : ""}`,
    R: "await bank().reserve();",
    S: `await this.turn.sleep("1 d");`,
    E: `await this.turn.outside("mail");`,
  };
  const shop = `const bank = () => ref("bank/bank");
class Order extends Service {
  static messages = { place: { creates: true }, cancel: true };
  status = "new";
  ${amount === "field" ? "price = 0;" : ""} ${hasFlag ? "charged = false;" : ""}
  constructor(id) { super(); }
  ${converts ? `upgraded() { this.price *= ${pair.old.unit / unit}; if (this.status === "${pair.old.open}") this.status = "${open}"; }` : ""}
  cancel() { if (this.status === "${open}") this.status = "cancelled"; }
  ${isJob ? `place() { void this.${method}(); }` : `async place() { await this.${method}(); }`}
  async ${method}() {
    this.status = "${open}";
    ${{ literal: "", variable: `const price = ${500 / unit};`, field: `this.price = ${500 / unit};` }[amount]}
    ${Array.from(steps, (step) => awaits[step]).join("\n    ")}
    if (this.status === "${open}") this.status = "paid";
    else ${hasFlag ? "if (this.charged)" : ""} await bank().refund(500);
  }
}`;
  const bank = `class Bank extends Service {
  static messages = { charge: true, debit: true, refund: true, reserve: true, ${message === "pay" ? "pay: true" : ""} };
  cents = 0;
  charge(cents) { this.cents += cents; }
  debit(cents) { this.cents += cents; }
  pay(cents) { this.cents += cents; }
  refund(cents) { this.cents -= cents; }
  reserve() {}
}`;
  const options = `version: ${converts ? 2 : 1}, failure: "${holds ? "hold" : "answer"}"`;
  return {
    shop: [shop, `app({ ${options} }).keyed("orders/:id", Order).outside({ mail: effect(async () => {}) })`],
    bank: [bank, `app({ version: 1 }).service("bank", () => new Bank())`],
  };
}
