/** The app `counter`, for programs that cannot import test/lib/services.ts. It needs `app`, `Service` and `Messages`. */
export const counterText = `class Counter extends Service {
    static readonly messages: Messages<Counter> = { add: true };
    #total = 0;
    seen: number[] = [];
    add(by: number): number { this.seen.push(by); return (this.#total += by) * 10 + this.seen.length; }
  }
  const counter = app({ version: 1 }).service("counter", () => new Counter());`;
