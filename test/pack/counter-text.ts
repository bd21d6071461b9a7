/**
 * The app `counter`, for tests of build tools: it has a #private field, an `await`, and types before a line whose place a stack trace names.
 * It needs `app`, `Service` and `Messages`. `note`: the statement that appends to its list, which a dependency may do.
 * `isExported`: whether its module exports the class.
 */
export const counterText = ({
  note = "this.seen.push(by)",
  isExported = false,
} = {}): string => `interface Reason { text: string }
  ${isExported ? "export " : ""}class Counter extends Service {
    static readonly messages: Messages<Counter> = { add: true, addLater: true, where: true };
    #total: number = 0;
    seen: number[] = [];
    add(by: number): number { ${note}; return (this.#total += by) * 10 + this.seen.length; }
    async addLater(by: number): Promise<number> { await this.turn.sleep(20); return this.add(by); }
    where(): string { const reason: Reason = { text: "" }; reason.text = "planned"; this.seen.push(0);
      return String(new Error(reason.text).stack);
    }
  }
  const counter = app({ version: 1 }).service("counter", () => new Counter());`;
