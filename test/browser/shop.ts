/** The app that the tests of live pages listen to. It imports only the public interface, so that it can be copied into a program. */
import { app, Rejection, Service, type Messages } from "#maceken/index.js";

export class Orders extends Service<{}, string> {
  static readonly messages = {
    place: true,
    clear: true,
    ban: true,
    idle: true,
    list: { readOnly: true },
    count: { readOnly: true },
    mine: { readOnly: true },
    padded: { readOnly: true },
    slow: { readOnly: true },
    broken: { readOnly: true },
    popped: { readOnly: true },
    byItem: { readOnly: true },
    secret: { readOnly: true, from: "peers" },
  } satisfies Messages<Orders>;
  readonly placed: { item: string; by: string | undefined; at: Date }[] = [];
  readonly banned = new Set<string | undefined>();
  idled = 0;

  place(item: string): number {
    if (item === "") throw new Rejection("order something", { field: "item" });
    return this.placed.push({ item, by: this.turn.sender.user, at: new Date(this.turn.now()) });
  }
  clear(): void {
    this.placed.length = 0;
  }
  ban(user: string): void {
    this.banned.add(user);
  }
  /** Changes no answer. */
  idle(): void {
    this.idled++;
  }
  list(last = 100): string[] {
    return this.placed.slice(-last).map(({ item }) => item);
  }
  count(): number {
    return this.placed.length;
  }
  /** Looks at who asks only when there are orders. */
  mine(): string[] {
    if (this.placed.length === 0) return [];
    const { user } = this.turn.sender;
    if (this.banned.has(user)) throw new Rejection("banned");
    return this.placed.filter(({ by }) => by === user).map(({ item }) => item);
  }
  padded(bytes: number): string {
    return String(this.placed.length).padEnd(bytes);
  }
  slow(ms: number): number {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    return this.placed.length;
  }
  broken(): never {
    throw new Error("broken");
  }
  /** Changes its argument. */
  popped(numbers: number[]): number {
    return numbers.pop()! + this.placed.length;
  }
  byItem(): Map<string, Date> {
    return new Map(this.placed.map(({ item, at }) => [item, at]));
  }
  secret(): string {
    return "for peers";
  }
}

export const shopOf = (version = 1) => app({ version }).service("orders", () => new Orders());
export type Shop = ReturnType<typeof shopOf>;
