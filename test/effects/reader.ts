/** A service with loops of each shape over an effect that yields. */
import { app, effect, type EffectContext, type Messages, Service } from "maceken";

/** What the generators of this process have done. */
export const generators = { open: 0, begun: [] as string[] };

export const effects = {
  count: effect(async function* ({ last = 0, mayHaveRun }: EffectContext<number>, to: number) {
    generators.open++;
    generators.begun.push(`behind ${last}${mayHaveRun ? " again" : ""}`);
    try {
      for (let value = last + 1; value <= to; value++) yield value;
    } finally {
      generators.open--;
    }
  }),
  once: effect(() => 1),
};

export class Reader extends Service<typeof effects> {
  static readonly messages: Messages<Reader> = {
    all: true,
    held: { failure: "hold" },
    slow: true,
    until: true,
    bug: true,
    both: true,
    start: true,
    stop: true,
    startAndStopAt: true,
    impatient: true,
    keep: true,
    kept: true,
    ignore: true,
    misuse: true,
    erase: true,
    values: { readOnly: true },
  };
  /** The value at which `bug` and `held` throw. */
  static bugAt = 0;
  readonly id: string;
  got: number[] = [];
  call: Promise<unknown> | undefined;
  stream: AsyncIterable<number> | undefined;

  constructor(id: string) {
    super();
    this.id = id;
  }

  async all(to: number): Promise<number[]> {
    for await (const value of this.turn.outside("count", to)) this.got.push(value);
    return this.got;
  }
  startAndStopAt(last: number): void {
    this.call = this.stopAt(last);
  }
  private async stopAt(last: number): Promise<void> {
    for await (const value of this.turn.outside("count", 1_000)) {
      this.got.push(value);
      if (value === last) this.turn.cancel(this.call!);
    }
  }
  async held(to: number): Promise<number[]> {
    return await this.bug(to);
  }
  async slow(to: number, pause = "1 s"): Promise<number[]> {
    for await (const value of this.turn.outside({ effect: "count", idempotencyKey: "slow" }, to)) {
      this.got.push(value);
      await this.turn.sleep(pause as "1 s");
    }
    return this.got;
  }
  async until(wanted: number): Promise<number | undefined> {
    for await (const value of this.turn.outside("count", Infinity)) if (value === wanted) return value;
    return undefined;
  }
  async bug(to: number): Promise<number[]> {
    for await (const value of this.turn.outside("count", to)) {
      if (value === Reader.bugAt) throw new Error("a bug");
      this.got.push(value);
    }
    return this.got;
  }
  async both(): Promise<number[]> {
    const streams = [this.turn.outside("count", 2), this.turn.outside("count", 3)];
    for (const stream of streams) for await (const value of stream) this.got.push(value);
    return this.got;
  }
  start(how: "all" | "slow", to: number): void {
    this.call = how === "all" ? this.all(to) : this.slow(to, "1 h");
  }
  stop(): void {
    this.turn.cancel(this.call!);
  }
  async impatient(): Promise<void> {
    const iterator = this.turn.outside("count", 9)[Symbol.asyncIterator]();
    for (;;) await this.turn.within("5 s", iterator.next());
  }
  keep(to: number): void {
    this.stream = this.turn.outside("count", to);
  }
  async kept(): Promise<number[]> {
    for await (const value of this.stream!) this.got.push(value);
    return this.got;
  }
  ignore(): void {
    this.turn.outside("count", Infinity);
  }
  async misuse(how: "await" | "loop"): Promise<void> {
    if (how === "await") await this.turn.outside("count", 1);
    // @ts-expect-error the effect has one result
    else for await (const value of this.turn.outside("once")) this.got.push(value);
  }
  erase(): void {
    this.turn.erase();
  }
  values(): number[] {
    return this.got;
  }
}

export const readers = app({ version: 1 }).keyed("readers/:id", Reader).outside(effects);

export const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at + 1);
