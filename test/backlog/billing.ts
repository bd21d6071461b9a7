/**
 * A subscription product, for the campaign about backlogs. Version 1 has a bug that hits one tenant, version 2 repairs it,
 * and version 3 changes a list. The environment names the version and the provider's port.
 */
import { Agent, request } from "node:http";
import { app, effect, list, type Messages, ref, Service, Throttled } from "maceken";

const version = Number(process.env["BILLING_VERSION"]);
const port = Number(process.env["BILLING_PROVIDER"]);
const agent = new Agent({ keepAlive: true });

export interface Plan {
  /** When the first renewal is due, in ms since 1970. */
  readonly firstAt: number;
  readonly monthMs: number;
  readonly months: number;
  /** Version 1 fails in this month. */
  readonly failsIn?: number | undefined;
}

function post(path: string, key: string, signal: AbortSignal): Promise<void> {
  return new Promise((resolve, reject) => {
    const asked = request({ host: "127.0.0.1", port, path, method: "POST", agent, signal, headers: { key } });
    asked.on("error", reject).on("response", (response) => {
      response.resume();
      if (response.statusCode === 200) resolve();
      else if (response.statusCode === 429) reject(new Throttled(Number(response.headers["retry-after-ms"])));
      else reject(new Error(`status ${response.statusCode}`));
    });
    asked.end();
  });
}

const effects = {
  charge: effect(({ idempotencyKey, signal }, what: string) => post(`/charge/${what}`, idempotencyKey, signal), {
    tries: 1_000,
    maxRetryDelayMs: 2_000,
    timeoutMs: 5_000,
  }),
  // The provider cannot tell a repeated mail from a new one.
  mail: effect(
    async ({ mayHaveRun, signal }, to: string) => {
      if (!mayHaveRun) await post(`/mail/${to}`, "", signal);
    },
    { markStarts: true },
  ),
  measure: effect(async () => {
    globalThis.gc!();
    return process.memoryUsage();
  }),
};

class Subscription extends Service<typeof effects> {
  static readonly messages: Messages<Subscription> = { start: { creates: true }, mail: true, visit: true };
  static readonly lists = {
    bySettled:
      version < 3
        ? list((each: Subscription) => ({ group: [each.isSettled], row: each.path }))
        : list((each: Subscription) => ({ group: [each.isSettled], order: each.path.length, row: [each.path] })),
  };
  readonly path: string;
  invoices: string[] = [];
  isSettled = false;
  visits = 0;

  constructor(org: string, id: string) {
    super();
    this.path = `${org}/${id}`;
  }
  start(plan: Plan): void {
    void this.renew(plan);
  }
  private async renew({ firstAt, monthMs, months, failsIn }: Plan): Promise<void> {
    for (let month = 0; month < months; month++) {
      await this.turn.sleep(Math.max(0, firstAt + month * monthMs - this.turn.now()));
      if (version === 1 && month === failsIn) throw new TypeError("the plan of this tenant has no price");
      await this.turn.outside("charge", `${this.path}/${month}`);
      this.invoices.push(`${this.path}, month ${month}`.padEnd(100, "."));
    }
    this.isSettled = true;
  }
  mail(): void {
    void this.turn.outside("mail", this.path);
  }
  visit(): number {
    return ++this.visits;
  }
}

class Org extends Service {
  static readonly messages: Messages<Org> = {
    subscribe: { creates: true },
    sendNewsletter: true,
    visit: true,
    leave: true,
    count: { readOnly: true },
  };
  readonly name: string;
  size = 0;

  constructor(name: string) {
    super();
    this.name = name;
  }
  async subscribe(count: number, plan: Plan): Promise<void> {
    const first = this.size;
    this.size += count;
    await Promise.all(
      Array.from({ length: count }, (_, at) => ref(Subscription, this.name, `${first + at}`).start(plan)),
    );
  }
  sendNewsletter(): void {
    for (let id = 0; id < this.size; id++) void ref(Subscription, this.name, `${id}`).mail();
  }
  /** Needs a message to another key, so that it would wait behind the messages of other tenants. */
  async visit(): Promise<number> {
    return await ref(Subscription, this.name, "0").visit();
  }
  leave(): void {
    this.turn.erase();
  }
  count(isSettled: boolean): number {
    return Subscription.lists.bySettled(isSettled).count();
  }
}

class Gauge extends Service<typeof effects> {
  static readonly messages: Messages<Gauge> = { memory: true };
  async memory(): Promise<NodeJS.MemoryUsage> {
    return await this.turn.outside("measure");
  }
}

export default app({ version, failure: "hold" })
  .keyed("orgs/:org", Org)
  .keyed("orgs/:org/subscriptions/:id", Subscription, { needsOwner: true })
  .service("gauge", () => new Gauge())
  .outside(effects);
