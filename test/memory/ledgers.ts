/** An app for smaller-heap.long.test.ts: many idle keys, or one large Map in a named service. */
import { app, type Messages, ref, Service } from "maceken";

class Ledger extends Service {
  static readonly messages: Messages<Ledger> = { fill: { creates: true }, size: { readOnly: true } };
  lines: { number: number; text: string }[] = [];
  readonly id: string;
  constructor(id: string) {
    super();
    this.id = id;
  }
  fill(count: number): void {
    for (let number = 0; number < count; number++)
      this.lines.push({ number, text: `${this.id} ${number}`.padEnd(200) });
  }
  size(): number {
    return this.lines.length;
  }
}

class Office extends Service {
  static readonly messages: Messages<Office> = { open: true, index: true };
  numbers = new Map<number, number>();
  async open(from: number, count: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, (_, at) => ref(Ledger, `${from + at}`).fill(100)));
  }
  index(from: number, count: number): void {
    for (let number = from; number < from + count; number++) this.numbers.set(number, number);
  }
}

export default app({ version: 1 })
  .keyed("ledgers/:id", Ledger)
  .service("office", () => new Office());
