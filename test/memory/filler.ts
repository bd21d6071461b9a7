/** A program that goes on making values by itself, and keeps all of them or the last. Run by own-work.ts. */
import { app, type Messages, ref, Service } from "#maceken/index.js";

const range = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const text = (bytes: number, i: number): string => Buffer.alloc(bytes, `text ${i} `).toString();
const terms = text(20_000, 0);
const prompts = range(50, (i) => `You work for customer ${100 + i}. ${text(2_000, 0)}`);
const wide = JSON.stringify(Object.fromEntries(range(30, (i) => [`field${i}`, i])));

/** What one step makes. */
export const values = {
  "small objects": (step: number) => range(5_000, (id) => ({ id, step, tags: [] })),
  "a large list": (step: number) => range(120_000, (id) => ({ id, step, tags: [] })),
  "wide records": () => range(2_000, () => JSON.parse(wide)),
  pairs: (step: number) => range(10_000, (id) => [id, step]),
  dates: (step: number) => range(1_000, (id) => new Date(step + id)),
  "90 KB": (step: number) => text(90_000, step),
  "500 KB": (step: number) => text(500_000, step),
  "8 MB": (step: number) => text(8_000_000, step),
  "one shared string": () => range(50, () => ({ terms })),
  "fifty shared strings": () => range(500, (id) => ({ prompt: prompts[id % 50] })),
  "slices of one string": (step: number) => range(50, (id) => terms.slice(step * 50 + id)),
  "the start of a long string": (step: number) => text(300_000, step).slice(0, 100),
};

export interface Plan {
  /** What brings the next step. */
  readonly by: "timers" | "messages" | "effects";
  readonly makes:
    | keyof typeof values
    | "entries of a Map"
    | "numbers in an array"
    | "keys of an object"
    | "messages for a peer"
    | "timers for later"
    | "sleeping calls"
    | "effects that hang"
    | "keyed services";
  /** Each value replaces the one before. */
  readonly replaces?: true;
  readonly steps: number;
}

const effects = {
  hang: (_: [id: number]) => new Promise<never>(() => {}),
  download: async ([makes, step]: [keyof typeof values, number]) => {
    await new Promise((resolve) => setTimeout(resolve, 20));
    return values[makes](step);
  },
};

class Item extends Service {
  static readonly messages: Messages<Item> = { use: true };
  note = "";

  use(id: number): void {
    this.note = text(500, id);
  }
}

class Filler extends Service<typeof effects> {
  static readonly messages: Messages<Filler> = { begin: true, step: true, progress: { readOnly: true } };
  kept: unknown[] = [];
  readonly entries = new Map<number, number>();
  readonly keys: Record<string, number> = {};
  done = 0;

  begin(plan: Plan): void {
    if (plan.by !== "effects") this.turn.send(this.step, plan);
    else for (let step = 0; step < plan.steps; step++) void this.download(plan, step);
  }

  progress(): number {
    return this.done;
  }

  step(plan: Plan): void {
    const { makes } = plan;
    if (makes in values) this.keep(plan, values[makes as keyof typeof values](this.done));
    else for (let i = 0; i < 5_000; i++) this.add(makes, this.done * 5_000 + i);
    if (++this.done === plan.steps) return;
    if (plan.by === "timers") this.turn.schedule(this.step, 1, plan);
    else this.turn.send(this.step, plan);
  }

  private add(makes: Plan["makes"], id: number): void {
    if (makes === "entries of a Map") this.entries.set(id, 1);
    else if (makes === "keys of an object") this.keys[`key ${id}`] = 1;
    else if (makes === "numbers in an array") for (let i = 0; i < 10; i++) this.kept.push(id);
    else if (makes === "messages for a peer") ref<Filler>("away/filler").progress();
    else if (makes === "timers for later") this.turn.schedule(this.wake, "30 d");
    else if (makes === "sleeping calls") void this.sleep();
    else if (makes === "effects that hang") this.turn.outside("hang", id);
    else ref<Item>("filler", `item ${id}`).use(id);
  }

  private wake(): void {}

  private async sleep(): Promise<void> {
    await this.turn.sleep("30 d");
  }

  private async download(plan: Plan, step: number): Promise<void> {
    const value = await this.turn.outside("download", plan.makes as keyof typeof values, step);
    this.keep(plan, value);
    this.done++;
  }

  private keep({ replaces }: Plan, value: unknown): void {
    if (replaces === true) this.kept = [value];
    else this.kept.push(value);
  }
}

export default app({ version: 1 })
  .service("filler", () => new Filler())
  .keyed("items/:key", Item as new (key: string) => Item, { wasUnnamed: true, sleep: false })
  .http({ exactPaths: false }) // keys that sleep would not fill the heap
  .outside(effects);
