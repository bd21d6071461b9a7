/** A program with large answers. Run by bursts.long.test.ts. */
import { app, type Messages, Service } from "maceken";

const text = (bytes: number): string => Buffer.alloc(bytes, "report ").toString();

class Reports extends Service {
  static readonly messages: Messages<Reports> = {
    write: true,
    later: true,
    figures: true,
    keep: true,
    read: { readOnly: true },
    count: { readOnly: true },
  };
  readonly kept: string[] = [];
  written = 0;

  write(bytes: number): string {
    this.written++;
    return text(bytes);
  }

  async later(bytes: number): Promise<string> {
    await this.turn.sleep("1 s");
    return this.write(bytes);
  }

  /** Callers can share a text, but each needs its own copy of these rows, which take 2 KB each. */
  async figures(count: number): Promise<number[][]> {
    await this.turn.sleep("1 s");
    return Array.from({ length: count }, (_, at) => new Array<number>(250).fill(at + 0.5));
  }

  read(bytes: number): string {
    return text(bytes);
  }

  keep(bytes: number): void {
    this.kept.push(text(bytes + this.kept.length));
  }

  count(): number {
    return this.written;
  }
}

export default app({ version: 1 })
  .service("reports", () => new Reports())
  .keyed("writers/:key", Reports as new (key: string) => Reports, { wasUnnamed: true })
  .http({ exactPaths: false });
