/** A shop that shows what an app gets without any option. All its apps share their classes and effects. */
import { app, effect, type EffectContext, list, Rejection, Service } from "maceken";

export const signals: EffectContext["signal"][] = [];

export const effects = {
  mail: effect(async () => "sent"),
  strict: effect(async () => "sent", { tries: 5, timeoutMs: Infinity }),
  plain(_: [], { signal }: EffectContext): Promise<string> {
    signals.push(signal);
    return new Promise(() => {});
  },
};

export class Till extends Service<typeof effects> {
  static readonly messages = {
    ...{ place: true, unfit: true, start: true, giveUp: true },
    ...{ quote: { readOnly: true }, secret: { readOnly: true }, refuse: { readOnly: true } },
    later: { readOnly: true, guard: (till: Till) => till.total > 0, otherwise: "defer" },
  } as const;
  total = 0;
  outcomes: Record<string, string> = {};

  constructor(..._key: string[]) {
    super();
  }
  place(count: number | null = 1, item = "tea"): string {
    this.total += count ?? 0;
    return `${count} ${item}`;
  }
  quote(count: number | null = 1, item = "tea"): string {
    return `${count} ${item}`;
  }
  secret(): string {
    return `total is ${this.total}`;
  }
  later(): string {
    return this.secret();
  }
  refuse(): void {
    throw new Rejection(this.secret());
  }
  unfit(): Set<number> {
    return new Set([++this.total]);
  }
  start(name: keyof typeof effects): void {
    void this.perform(name);
  }
  private async perform(name: keyof typeof effects): Promise<void> {
    try {
      this.outcomes[name] = await this.turn.outside(name);
    } catch {
      this.outcomes[name] = "failed";
    }
  }
  async giveUp(): Promise<void> {
    await this.turn.within(5, this.turn.outside("plain"));
  }
}

export class Item extends Till {
  static readonly lists = { all: list((item: Item) => ({ order: item.total, row: item.total })) };
}

export class Org extends Service {
  static readonly messages = { open: { creates: true }, walk: true } as const;
  seen = 0;

  constructor(_org: string) {
    super();
  }
  open(): void {}
  async walk(fixedEnd?: boolean): Promise<number> {
    this.seen = 0;
    for await (const _ of Item.lists.all().pages({ limit: 1, fixedEnd })) {
      this.seen++;
      await this.turn.sleep(100);
    }
    return this.seen;
  }
}

/** `explicit`: the value of `needsOwner` and `sleep`. */
export function shopWith(explicit?: boolean) {
  return app({ version: 1 })
    .service("till", () => new Till())
    .keyed("orgs/:org", Org)
    .keyed("orgs/:org/items/:id", Item as new (org: string, id: string) => Item, { needsOwner: explicit })
    .keyed("tills/:key", Till as new (key: string) => Till, { wasUnnamed: true, sleep: explicit })
    .outside(effects);
}
