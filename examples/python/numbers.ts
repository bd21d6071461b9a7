/**
 * Sends the numbers 1, 2, 3, … to a node in Python, which returns twice each, while that node does the same with this one (numbers.py). Each checks that
 * every number comes once and in order. README.md says how to run both.
 */
import { app, ref, Service, type Messages, type Ref } from "maceken";

export class Numbers extends Service {
  static readonly messages: Messages<Numbers> = { start: true, send: true, double: true, report: true, reports: true };
  readonly python: Ref<Numbers> = ref<Numbers>("python/numbers");
  sent = 0;
  answered = 0;
  taken = 0;
  readonly wrong: string[] = [];

  start(most: number): void {
    this.send(most);
    this.python.send(most);
  }

  /** Sends the numbers up to `most`, five at a time. */
  send(most: number): void {
    for (let i = 0; i < 5; i++) void this.ask(most);
  }

  private async ask(most: number): Promise<void> {
    while (this.sent < most) {
      const number = ++this.sent;
      const doubled = await this.python.double(number);
      if (doubled !== 2 * number) this.wrong.push(`${number} doubled is ${doubled}`);
      this.answered++;
    }
  }

  double(number: number): number {
    if (number !== this.taken + 1) this.wrong.push(`${number} after ${this.taken}`);
    this.taken = number;
    return 2 * number;
  }

  report(): object {
    const { sent, answered, taken, wrong } = this;
    return { sent, answered, taken, wrong };
  }

  async reports(): Promise<object[]> {
    return [await this.python.report(), this.report()];
  }
}

export default app({ version: 1 }).service("numbers", () => new Numbers());
