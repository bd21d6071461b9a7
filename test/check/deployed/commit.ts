/** A shop that charges orders at a bank, as the text of two releases in two folders, and the checks of their deployment. */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { check, type CheckOptions, type CheckResult, type DeploymentPlan } from "#maceken/check/check.js";
import { Deployment } from "#maceken/check/deploy/deployment.js";
import { type CommitOptions, judgeCommit } from "#maceken/check/commit/judge-commit.js";
import type { RaceSearch } from "#maceken/check/generate/find-races.js";
import type { AppDefinition } from "#maceken/service/app.js";
import { writeFiles } from "../../lib/consumer-project.ts";
import { scratchDirectory } from "../../lib/scratch.ts";

/** By path. A file that is null is deleted. */
export type Files = Readonly<Record<string, string | null>>;

const imports = `import { app, direct, effect, list, persistent, ref, Rejection, Service, volatile } from "maceken";`;
export const day = `await this.turn.sleep("1 d");`;
export const plain = `async place() { this.status = "open"; ${day} await bank().charge(500); this.status = "paid"; }`;

export const bank = (members = "", messages = "", options = ""): string => `${imports}
export class Bank extends Service {
  static readonly messages = { charge: true, debit: true, refund: true, reserve: true, ${messages} };
  cents = 0;
  charge(cents: number) { this.cents += cents; }
  debit(cents: number) { this.cents += cents; }
  refund(cents: number) { this.cents -= cents; }
  reserve() {}
  ${members}
}
export default app({ version: 1, ${options} }).service("bank", () => new Bank());`;

export const shop = (
  members: string,
  { version = 1, top = "", options = "", chain = "", messages = "", base = "Service" } = {},
): string => `${imports}
const bank = () => ref<any>("bank/bank");
${top}
export class Order extends ${base} {
  static readonly messages = { place: { creates: true }, cancel: true, ${messages} };
  ${members.includes("renamedFields") ? "" : 'status = "new";'}
  constructor(_id: string) { super(); }
  ${members.includes("cancel()") ? "" : "cancel() {}"}
  ${members}
}
export default app({ version: ${version}, ${options} }).keyed("orders/:id", Order)${chain};`;

export const world = ({
  field = "status",
  node = "shop",
  clients = `buyer: [order("1").place()], regretter: [order("1").cancel()]`,
  properties = "",
  options = "",
} = {}): string => `import { always, call, eventually, everyStep, sometimes, world } from "maceken/check";
import bank from "./bank.ts";
import shop from "./shop.ts";
const order = call<any>("shop/orders");
export default world({
  nodes: { shop: ${node}, bank },
  clients: { ${clients} },
  ${options}
  properties: [
    always("each order is paid once, or cancelled", (view) => {
      if (!view.isQuiet) return true;
      const states = view.services<any>("orders").map((each) => each.${field});
      const paid = states.filter((each) => each === "paid").length;
      return states.every((each) => each === "paid" || each === "cancelled") && view.service<any>("bank/bank").cents === 500 * paid;
    }),
    ${properties}
  ],
});`;

const folder = scratchDirectory("commits");
let count = 0;
const load = async (file: string) => (await import(pathToFileURL(file).href)).default;

export class Commit {
  readonly old = join(folder, `${++count}-old`);
  readonly present = join(folder, `${count}-present`);

  /** `after` has the files that the commit changes. Each commit is a package of its own, because the process keeps its classes. */
  constructor(before: Files, after: Files) {
    const usual = {
      "package.json": `{ "name": "commit-${count}", "type": "module" }`,
      "bank.ts": bank(),
      "world.ts": world(),
    };
    const existing = (files: Files) =>
      Object.fromEntries(Object.entries(files).filter(([, text]) => text !== null)) as Record<string, string>;
    writeFiles(this.old, existing({ ...usual, ...before }));
    writeFiles(this.present, existing({ ...usual, ...before, ...after }));
  }

  async withWorld(plan: Partial<DeploymentPlan> = {}, options: CheckOptions = {}): Promise<CheckResult> {
    const file = join(this.present, "world.ts");
    return check(await load(file), { maxStates: 50_000, ...options, deployed: { release: this.old, file, ...plan } });
  }

  async withoutWorld(
    plan: Partial<DeploymentPlan> = {},
    names = ["shop", "bank"],
    options: CommitOptions = {},
  ): Promise<RaceSearch> {
    const apps = [];
    for (const name of names) {
      const file = join(this.present, `${name}.ts`);
      apps.push({ name, file, app: (await load(file)) as AppDefinition });
    }
    return judgeCommit(apps, await Deployment.load({ release: this.old, ...plan }, apps[0]!.file, apps), {
      maxSeconds: 120,
      ...options,
    });
  }
}

/** A commit that changes only the shop. */
export const edit = (before: string, after: string): Commit => new Commit({ "shop.ts": before }, { "shop.ts": after });
