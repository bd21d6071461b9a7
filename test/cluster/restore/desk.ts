/** A service that calls other nodes and is called by them, and writes down what has happened. Uses only what version 0.1.0 offers. */
import { app, type DurableEvent, type Messages, type Outcome, ref, Service } from "maceken";

export type Remote = Record<string, (...args: unknown[]) => string>;
export const remote = (address: string) => ref<Remote>(address as `${string}/${string}`);

export class Desk extends Service {
  static readonly messages: Messages<Desk> = {
    ask: true,
    later: true,
    release: true,
    post: true,
    take: true,
    look: true,
  };
  readonly journal: string[] = [];
  readonly waiting: [DurableEvent<string>, string][] = [];
  /** By sender: the last number of `take`. */
  readonly taken = new Map<string, number>();
  isReleased = false;

  /** Calls each of the methods of each of the services. */
  ask(addresses: string[], methods: string[], tag: string): void {
    for (const address of addresses)
      for (const method of methods) this.turn.when(remote(address)[method]!(`${address} ${method} ${tag}`), this.note);
  }

  private note(outcome: Outcome<string>): void {
    this.journal.push(outcome.ok ? outcome.value : String((outcome.error as { code?: string }).code));
  }

  later(text: string): DurableEvent<string> | string {
    if (this.isReleased) return text;
    const deferred = this.turn.event<string>();
    this.waiting.push([deferred, text]);
    return deferred;
  }

  release(): void {
    this.isReleased = true;
    for (const [deferred, text] of this.waiting.splice(0)) deferred.resolve(text);
  }

  post(addresses: string[], from: string, number: number): void {
    for (const address of addresses) remote(address)["take"]!(from, number);
  }

  take(from: string, number: number): void {
    const last = this.taken.get(from) ?? 0;
    if (number !== last + 1) this.journal.push(`${from} sent ${number} after ${last}`);
    this.taken.set(from, number);
  }

  look() {
    return { journal: [...this.journal].sort(), taken: [...this.taken.values()], waiting: this.waiting.length };
  }
}

export default app({ version: 1 }).service("desk", () => new Desk());
