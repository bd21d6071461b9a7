/**
 * A year of billing.ts in compressed time. All renewals of a month fall due together, and each month brings one trouble. A node that is
 * slower than the calendar falls behind, and has to catch up. At the end the provider's ledger must have each charge once.
 */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { removeDirectory, temporaryDirectory } from "../lib/consumer-project.ts";
import { freePort } from "../lib/free-ports.ts";
import { PostgresServer } from "../lib/postgres.ts";
import { Random } from "../lib/random.ts";
import { BillingNode, forEachAtOnce } from "./billing-node.ts";
import { Provider } from "./provider.ts";
import { beginVisits, type Visits } from "./small-tenant.ts";

export const layouts = ["alone", "parts", "log"] as const;

export interface YearOptions {
  readonly layout: (typeof layouts)[number];
  readonly seed: number;
  /** At least 3. */
  readonly tenants: number;
  readonly subscriptions: number;
  readonly monthMs: number;
  readonly awakeMemory: string;
  onProgress?(text: string): void;
}

export interface YearReport {
  readonly violations: readonly string[];
  readonly charges: number;
  readonly kills: number;
  readonly counts: Provider["counts"];
  readonly visits: Visits;
}

const months = 12;
const monthOfBug = 3;
/** A node that has work and makes no progress for this long has stalled. */
const stallMs = 120_000;
/** The largest tenant sends the newsletter, the second has the bug, and the third is erased. */
const [sender, buggy, erased] = ["t0", "t1", "t2"] as const;
/** An end of the node can lose the mails that had a slot: twice the default concurrency, in each part. */
const mailsPerEnd = 32;

/** The sizes follow Zipf's law. */
function tenantSizes(tenants: number, subscriptions: number): Map<string, number> {
  const shares = Array.from({ length: tenants }, (_, rank) => 1 / (rank + 1));
  const sum = shares.reduce((a, b) => a + b);
  return new Map(shares.map((share, rank) => [`t${rank}`, Math.ceil((subscriptions * share) / sum)]));
}

export async function runYear(options: YearOptions): Promise<YearReport> {
  const root = temporaryDirectory("backlog");
  const provider = await Provider.start();
  const database = options.layout === "log" ? await PostgresServer.create() : undefined;
  const node = new BillingNode({
    root,
    port: await freePort(),
    providerPort: provider.port,
    heapMebibytes: 128,
    options: ["--awake-memory", options.awakeMemory, ...(options.layout === "parts" ? ["--parts", "2"] : [])],
    log: database && `${database.url}?copies=1`,
  });
  try {
    return await new Year(options, node, provider, root).run();
  } finally {
    await node.end("SIGKILL");
    provider.close();
    await database?.remove();
    removeDirectory(root);
  }
}

class Year {
  readonly #options: YearOptions;
  readonly #node: BillingNode;
  readonly #provider: Provider;
  readonly #root: string;
  readonly #random: Random;
  readonly #sizes: ReadonlyMap<string, number>;
  readonly #violations: string[] = [];
  #firstAt = 0;
  #kills = 0;
  /** How often the node has ended since the newsletter was sent. */
  #endsWithMails = 0;
  /** The first month that was not yet due when the erasure was confirmed. */
  #erasedFrom = months;

  constructor(options: YearOptions, node: BillingNode, provider: Provider, root: string) {
    this.#options = options;
    this.#node = node;
    this.#provider = provider;
    this.#root = root;
    this.#random = new Random(options.seed);
    this.#sizes = tenantSizes(options.tenants, options.subscriptions);
  }

  async run(): Promise<YearReport> {
    await this.#node.start();
    const endVisits = await beginVisits(this.#node);
    try {
      await this.#subscribeAll();
      for (const [month, trouble] of this.#troubles().entries()) await this.#month(month, trouble);
      await this.#judge();
    } catch (error) {
      this.#violations.push(`${error}\nThe node's last notes:\n${this.#node.notes.slice(-3_000)}`);
    }
    const visits = await endVisits();
    const { violations, charges, counts } = this.#provider;
    return {
      violations: [...this.#violations, ...violations, ...visits.refusals],
      charges: charges.size,
      kills: this.#kills,
      counts,
      visits,
    };
  }

  async #subscribeAll(): Promise<void> {
    const { monthMs } = this.#options;
    const firstAt = Date.now() + 2 * monthMs;
    this.#firstAt = firstAt;
    this.#provider.dueAt = (month) => firstAt + month * monthMs;
    await forEachAtOnce(this.#sizes, ([tenant, size]) => {
      const failsIn = tenant === buggy ? monthOfBug : undefined;
      return this.#node.subscribe(tenant, size, { firstAt, monthMs, months, failsIn });
    });
  }

  /** One for each month. The bug is repaired two months after it has begun, and the other troubles come in a random order. */
  #troubles(): (() => Promise<void>)[] {
    const others = [
      () => this.#providerIs("throttles"),
      () => this.#providerIs("hangs"),
      () => this.#outage(),
      () => this.#sendNewsletter(),
      () => this.#erase(),
      () => this.#backUp("first"),
      () => this.#backUp("second"),
      () => this.#kill(),
      () => this.#kill(),
      () => this.#kill(),
    ];
    const troubles: (() => Promise<void>)[] = [];
    for (const trouble of others) troubles.splice(this.#random.below(troubles.length + 1), 0, trouble);
    troubles.splice(monthOfBug + 2, 0, () => this.#repair());
    troubles.splice(monthOfBug + 3 + this.#random.below(5), 0, () => this.#changeList());
    return troubles;
  }

  async #month(month: number, trouble: () => Promise<void>): Promise<void> {
    await delay(Math.max(0, this.#provider.dueAt(month) - Date.now()));
    this.#options.onProgress?.(`month ${month + 1}, ${this.#provider.charges.size} charges`);
    await trouble();
    if (this.#random.chance(30)) await this.#kill();
    if (this.#node.failure !== undefined) throw new Error(this.#node.failure);
  }

  // ---- troubles

  async #providerIs(health: Provider["health"], meanwhile?: () => Promise<unknown>): Promise<void> {
    this.#provider.health = health;
    await Promise.all([delay(this.#options.monthMs / 2), meanwhile?.()]);
    this.#provider.health = "well";
  }

  /** The operator pauses the effect, as the guide recommends. */
  async #outage(): Promise<void> {
    const node = this.#node;
    await this.#providerIs("down", async () => {
      await delay(this.#options.monthMs / 4);
      await node.command("effects", "pause", ...node.place, "charge");
    });
    await node.command("backlog", ...node.place);
    await node.command("effects", "resume", ...node.place, "charge");
  }

  async #kill(): Promise<void> {
    await delay(this.#random.below(this.#options.monthMs / 3));
    this.#kills++;
    await this.#restart("SIGKILL", this.#node.version);
  }

  async #restart(signal: "SIGKILL" | "SIGTERM", version: number): Promise<void> {
    this.#endsWithMails++;
    await this.#node.end(signal);
    this.#node.version = version;
    await this.#node.start();
  }

  async #sendNewsletter(): Promise<void> {
    await this.#node.call(`orgs/${sender}/sendNewsletter`);
    this.#endsWithMails = 0;
  }

  async #erase(): Promise<void> {
    await this.#node.call(`orgs/${erased}/leave`);
    this.#erasedFrom = Math.ceil((Date.now() + 100 - this.#firstAt) / this.#options.monthMs);
  }

  async #backUp(name: string): Promise<void> {
    const target = join(this.#root, `backup-${name}`);
    await this.#node.command("backup", ...this.#node.place, target);
    await this.#node.command("verify", target);
  }

  /** Waits for the first held call, so that a node which is behind meets the bug too. */
  async #repair(): Promise<void> {
    const node = this.#node;
    const owner = ["--owner", `orgs/${buggy}`];
    const hasFailed = async (): Promise<boolean> =>
      JSON.parse(await node.command("dead", "ls", ...node.place, ...owner, "--json")).length > 0;
    // Asking the provider is far cheaper than running the command.
    const lastGoodCharge = `${buggy}/${this.#sizes.get(buggy)! - 1}/${monthOfBug - 1}`;
    await this.#whileProgressing("the month of the bug has not come", () => this.#provider.charges.has(lastGoodCharge));
    await this.#whileProgressing("no call of the tenant with the bug is held", hasFailed);
    await this.#restart("SIGTERM", 2);
    await node.command("dead", "retry", ...node.place, ...owner);
  }

  /** Some tenants read their lists at once, and so wait for the rebuild. */
  async #changeList(): Promise<void> {
    await this.#restart("SIGTERM", 3);
    const readers = this.#staying.filter((_, rank) => rank % 20 === 0);
    await forEachAtOnce(readers, ([tenant]) => this.#node.call(`orgs/${tenant}/count`, false));
  }

  // ---- the verdict

  get #staying(): [tenant: string, size: number][] {
    return [...this.#sizes].filter(([tenant]) => tenant !== erased);
  }

  /** Waits for the condition as long as the provider gets new charges or mails. */
  async #whileProgressing(complaint: string, holds: () => Promise<boolean> | boolean): Promise<void> {
    const { charges, mails } = this.#provider;
    let last = { count: -1, atMs: 0 };
    while (!(await holds())) {
      if (this.#node.failure !== undefined) throw new Error(this.#node.failure);
      const count = charges.size + mails.size;
      if (count > last.count) last = { count, atMs: Date.now() };
      else if (Date.now() - last.atMs > stallMs)
        throw new Error(
          `the node stands still, and ${complaint}\n${await this.#node.command("backlog", ...this.#node.place)}`,
        );
      this.#options.onProgress?.(`${charges.size} charges; ${complaint}`);
      await delay(500);
    }
  }

  *#expectedCharges(): Generator<string> {
    for (const [tenant, size] of this.#staying)
      for (let id = 0; id < size; id++) for (let month = 0; month < months; month++) yield `${tenant}/${id}/${month}`;
  }

  async #judge(): Promise<void> {
    const { charges, mails } = this.#provider;
    const node = this.#node;
    const expected = new Set(this.#expectedCharges());
    let missing = [...expected];
    await this.#whileProgressing("charges are missing", () => {
      missing = missing.filter((charge) => !charges.has(charge));
      return missing.length === 0;
    });
    const maxLostMails = this.#endsWithMails * mailsPerEnd;
    await this.#whileProgressing("mails are missing", () => mails.size >= this.#sizes.get(sender)! - maxLostMails);
    const unsettled = new Map(this.#staying);
    await this.#whileProgressing("the node does not know that all is paid", async () => {
      await forEachAtOnce(unsettled, async ([tenant, size]) => {
        if ((await node.call(`orgs/${tenant}/count`, true)) === size) unsettled.delete(tenant);
      });
      return unsettled.size === 0;
    });
    for (const charge of charges.keys()) {
      const [tenant, , month] = charge.split("/");
      const isDue = tenant === erased ? Number(month) < this.#erasedFrom : expected.has(charge);
      if (!isDue) this.#violations.push(`${charge} was charged, but was never due`);
    }
    const letters = JSON.parse(await node.command("dead", "ls", ...node.place, "--json"));
    if (letters.length > 0) this.#violations.push(`${letters.length} dead letters: ${JSON.stringify(letters[0])}`);
  }
}
