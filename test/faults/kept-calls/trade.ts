/**
 * The program of both nodes in the tests of calls that outlast a restore: an order waits for a parcel at the other node. Each call has a
 * token that no other call has, also after a restore. It imports only `maceken`, so that older releases can run it.
 */
import { app, type DurableEvent, finalCall, type Messages, peerKeys, type Reply, Service } from "maceken";

/** The ways in which a callee can owe an answer. */
export const ways = ["awaits", "defers", "forwards", "guarded", "final"] as const;
export type Way = (typeof ways)[number] | "dropped" | "buggy" | "unknown";

export class Order extends Service {
  static readonly messages: Messages<Order> = { place: { creates: true }, show: { readOnly: true } };
  token = "";
  /** "waiting", "delivered", the code of an error, or the token of another call. */
  status = "new";
  error: { message: string; certainlyDidNotRun: boolean } | undefined;
  readonly id: string;

  constructor(id: string) {
    super();
    this.id = id;
  }

  /** With `afterMs`, the parcel arrives by itself. */
  place(peer: string, way: Way = "awaits", afterMs = 0): void {
    if (this.status !== "new") return;
    this.token = `${this.id} ${this.turn.random()}`;
    this.status = "waiting";
    void this.work(peer, way, afterMs);
  }

  private async work(peer: string, way: Way, afterMs: number): Promise<void> {
    const parcel = (peerKeys(peer) as any).parcels(this.id);
    try {
      const token = await (way === "final"
        ? finalCall(parcel.awaits(this.token, afterMs))
        : parcel[way](this.token, afterMs));
      this.status = token === this.token ? "delivered" : `foreign: ${token}`;
    } catch (error: any) {
      this.status = error.code;
      this.error = { message: error.message, certainlyDidNotRun: error.certainlyDidNotRun };
    }
  }

  show(): string {
    return this.status;
  }
}

export class Parcel extends Service {
  static readonly messages: Messages<Parcel> = {
    awaits: { creates: true, from: "peers" },
    defers: { creates: true, from: "peers" },
    forwards: { creates: true, from: "peers" },
    buggy: { creates: true, from: "peers", failure: "hold" },
    guarded: { creates: true, from: "peers", guard: (self) => self.hasArrived, otherwise: "defer" },
    dropped: { creates: true, from: "peers", guard: () => false, otherwise: "drop" },
    deliver: { creates: true },
    count: { readOnly: true },
  };
  readonly tokens: string[] = [];
  readonly arrival = this.turn.event<void>();
  readonly deferred: [string, DurableEvent<string>][] = [];
  hasArrived = false;

  constructor(_id: string) {
    super();
  }

  async awaits(token: string, afterMs: number): Promise<string> {
    this.tokens.push(token);
    if (afterMs > 0) await this.turn.sleep(afterMs);
    else await this.arrival;
    return token;
  }

  defers(token: string, afterMs: number): DurableEvent<string> {
    this.tokens.push(token);
    const deferred = this.turn.event<string>();
    this.deferred.push([token, deferred]);
    if (afterMs > 0) this.turn.schedule(this.deliver, afterMs);
    return deferred;
  }

  forwards(token: string, afterMs: number): Reply<string> {
    return this.turn.send(this.awaits, token, afterMs);
  }

  guarded(token: string): string {
    this.tokens.push(token);
    return token;
  }

  buggy(token: string): string {
    if (!this.hasArrived) throw new Error("a bug");
    return this.guarded(token);
  }

  dropped(): void {}

  deliver(): void {
    if (!this.hasArrived) this.arrival.resolve();
    this.hasArrived = true;
    for (const [token, deferred] of this.deferred.splice(0)) deferred.resolve(token);
  }

  count(): number {
    return this.tokens.length;
  }
}

export function trade() {
  return app({ version: 1 }).keyed("orders/:id", Order, { sleep: true }).keyed("parcels/:id", Parcel, { sleep: true });
}

export default trade();
