/** Two workers add to a counter under a lock, whose lease may end at any time. Tokens keep a late worker out. */
import { app, ref, Rejection, Service, type Messages, type Timer } from "maceken";
import { always, call, world, type WorldDefinition } from "maceken/check";

export class Lock extends Service {
  static readonly messages: Messages<Lock> = {
    acquire: { guard: (lock) => lock.lease === undefined, otherwise: "defer" },
    release: true,
  };
  token = 0;
  lease: Timer | undefined;

  acquire(): number {
    this.lease = this.turn.schedule(this.release.bind(this), "30 s", ++this.token);
    return this.token;
  }
  release(token: number) {
    if (token !== this.token) return;
    this.lease?.cancel();
    this.lease = undefined;
  }
}

export class Counter extends Service {
  static readonly messages: Messages<Counter> = { read: true, write: true };
  value = 0;
  newest = 0;

  read(token: number): number {
    this.admit(token);
    return this.value;
  }
  write(token: number, value: number) {
    this.admit(token);
    this.value = value;
  }
  protected admit(token: number) {
    if (token < this.newest) throw new Rejection("your lease has ended");
    this.newest = token;
  }
}

export class Worker extends Service {
  static readonly messages: Messages<Worker> = { add: true };
  readonly lock = ref<Lock>("locks", "counter");

  async add(amount: number) {
    const token = await this.lock.acquire();
    try {
      await this.work(token, amount);
    } finally {
      await this.lock.release(token);
    }
  }
  protected async work(token: number, amount: number) {
    const counter = ref<Counter>("store/counter");
    const value = (await counter.read(token)) + amount;
    if (value > 2) throw new Rejection("over the limit");
    await counter.write(token, value);
  }
}

export function lockWorld(changed: {
  Lock?: new () => Lock;
  Counter?: new () => Counter;
  Worker?: new () => Worker;
}): WorldDefinition {
  const kinds = { Lock, Counter, Worker, ...changed };
  const worker = app({ version: 1 }).service("worker", () => new kinds.Worker());
  const amounts = { a: 1, b: 2 };
  const clients = Object.entries(amounts);
  return world({
    nodes: {
      locks: app({ version: 1 }).keyed("locks/:key", kinds.Lock as new (key: string) => Lock, { wasUnnamed: true }),
      store: app({ version: 1 }).service("counter", () => new kinds.Counter()),
      a: worker,
      b: worker,
    },
    clients: Object.fromEntries(clients.map(([name, amount]) => [name, [call<Worker>(`${name}/worker`).add(amount)]])),
    properties: [
      always("no addition is lost", (view) => {
        const added = clients.reduce((sum, [name, amount]) => sum + (view.answers(name)[0]?.ok ? amount : 0), 0);
        return view.service<Counter>("store/counter")!.value >= added;
      }),
      always(
        "finished workers hold no lock",
        (view) =>
          clients.some(([name]) => view.answers(name).length === 0) ||
          view.service<Lock>("locks/counter")?.lease === undefined,
      ),
    ],
  });
}

export default lockWorld({});
