/**
 * Goal: code of the program runs in the AsyncLocalStorage context of the caller for whom it runs, or in none, and never in
 * that of another caller. Method: every place where a node calls the program says whose work it does and what it finds
 * there, while two users ask at the same time, in each way in which a program can call its node.
 */
import assert from "node:assert/strict";
import { AsyncLocalStorage } from "node:async_hooks";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { app, effect, Rejection, ref, Service, startNode, watch, type Messages } from "#maceken/index.js";
import type { EffectContext, MaceNode, Reply } from "#maceken/index.js";
import { nodeInternals } from "#maceken/node/node.js";
import { scratchDirectory } from "../lib/scratch.ts";
import { until } from "../lib/until.ts";

const user = new AsyncLocalStorage<string>();
const users = ["ann", "bob"];

/** What each place has found: "own", "none", or the name of somebody else. */
const found = new Map<string, Set<string>>();
function see(place: string, whose?: string): void {
  const context = user.getStore();
  const kind = context === undefined ? "none" : context === whose ? "own" : `${context}'s`;
  found.set(place, (found.get(place) ?? new Set()).add(kind));
}
/** Checks that these places were reached, and forgets them. */
function assertFound(expected: Record<string, string>): void {
  const seen = Object.fromEntries(Array.from(found, ([place, kinds]) => [place, [...kinds].join(" and ")]));
  found.clear();
  assert.deepEqual(seen, expected);
}

/** A guard does not know for whom it is asked: it is asked right after the schema, and again when the state has changed. */
let validated = "";
const name = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate(value: unknown): { value: string } {
      validated = value as string;
      see("schema", validated);
      return { value: validated };
    },
  },
} as const;

const effects = {
  mail: effect(
    async ({ idempotencyKey }: EffectContext, whose: string, fails: number, place = "effect") => {
      see(place, whose);
      await new Promise((next) => setTimeout(next, 1));
      see(`${place}, behind its await`, whose);
      const tries = (triesOf.get(idempotencyKey) ?? 0) + 1;
      triesOf.set(idempotencyKey, tries);
      if (tries > 1) see("effect, later try", whose);
      if (tries <= fails) throw new Error("not yet");
    },
    { retryDelayMs: 1, concurrency: 1 },
  ),
  slow: effect(({ signal }: EffectContext, whose: string) => hang(signal, "effect that is too late", whose), {
    timeoutMs: 5,
    tries: 1,
  }),
  endless: effect(({ signal }: EffectContext, whose: string) => {
    begun++;
    return hang(signal, "effect that nobody waits for", whose);
  }),
};
let begun = 0;
const hang = (signal: AbortSignal, place: string, whose: string): Promise<never> =>
  new Promise((_, reject) =>
    signal.addEventListener("abort", () => {
      see(place, whose);
      reject(new Rejection(place));
    }),
  );
const triesOf = new Map<string, number>();

class Stock extends Service<typeof effects> {
  static readonly messages: Messages<Stock> = { take: true };
  async take(whose: string): Promise<string> {
    see("another service", whose);
    await this.turn.outside("mail", whose, 0);
    see("another service, behind its await", whose);
    return whose;
  }
}

class Shop extends Service<typeof effects> {
  static readonly messages: Messages<Shop> = {
    handler: { args: [name] },
    guarded: { args: [name], guard: (shop) => (see("guard", validated), shop.isOpen), otherwise: "defer" },
    open: true,
    close: true,
    awaits: true,
    alone: true,
    waitsForEvent: true,
    happens: true,
    shares: true,
    cancelled: true,
    enters: true,
    cancelAll: true,
    effects: true,
    isLate: true,
    continues: true,
    changes: true,
    timers: true,
    logs: true,
    refuses: true,
    sendsAway: true,
  };
  static readonly exclusive = ["alone"] as const;
  static readonly aspects = [
    watch(
      (shop: Shop) => shop.lastChange,
      (shop) => see("aspect", shop.lastChange),
    ),
  ];
  readonly stock = ref<Stock>("shop/stock");
  isOpen = false;
  lastChange = "";
  private event: any;
  loading: Promise<void> | undefined;
  hanging: Promise<void>[] = [];

  constructor() {
    super();
    see("constructor");
  }
  born(): void {
    see("born");
  }
  restarted(): void {
    see("restarted");
  }
  handler(whose: string): void {
    see("handler", whose);
  }
  guarded(whose: string): void {
    see("deferred", whose);
  }
  open(): void {
    this.isOpen = true;
  }
  close(): void {
    this.isOpen = false;
  }
  async awaits(whose: string): Promise<void> {
    await null;
    see("behind an await", whose);
    await this.turn.sleep(1);
    see("behind a pause", whose);
    await Promise.all([this.stock.take(whose), this.turn.sleep(2)]);
    see("behind two at once", whose);
  }
  async alone(whose: string): Promise<void> {
    see("exclusive", whose);
    await this.turn.sleep(1);
    see("exclusive, behind its await", whose);
  }
  async waitsForEvent(whose: string): Promise<void> {
    this.event ??= this.turn.event();
    await this.event;
    see("behind an event", whose);
    await this.turn.outside("mail", whose, 0);
    see("behind an event and an effect", whose);
  }
  happens(): void {
    this.event.resolve();
    this.event = undefined;
  }
  async shares(whose: string): Promise<void> {
    this.loading ??= this.load();
    await this.loading;
    see("behind a promise that both await", whose);
    this.loading = undefined;
  }
  private async load(): Promise<void> {
    this.event = this.turn.event();
    await this.event;
    see("in a function that both await");
  }
  async cancelled(whose: string): Promise<void> {
    const call = this.hang(whose);
    this.hanging.push(call);
    await call;
  }
  private async hang(whose: string): Promise<void> {
    try {
      await this.turn.outside("endless", whose);
    } catch {
      see("in a call that another one cancels", whose);
    }
  }
  cancelAll(): void {
    for (const call of this.hanging) this.turn.cancel(call);
    this.hanging = [];
  }
  /** The program may enter other contexts itself. */
  async enters(whose: string): Promise<void> {
    const mail = user.run("carol", () => this.turn.outside("mail", "carol", 0));
    await this.turn.outside("mail", whose, 0);
    await mail;
    see("behind a context that the handler has entered", whose);
  }
  async effects(whose: string): Promise<void> {
    await this.turn.outside("mail", whose, 2);
    see("behind an effect", whose);
  }
  async isLate(whose: string): Promise<void> {
    await Promise.allSettled([this.turn.outside("slow", whose)]);
  }
  continues(whose: string): Reply<unknown> {
    const answer = this.turn.event<string>();
    this.turn.when(this.stock.take(whose), this.onTaken, whose, answer);
    return answer as never;
  }
  private onTaken(_: unknown, whose: string, answer: { resolve(value: string): void }): void {
    see("continuation", whose);
    answer.resolve(whose);
  }
  changes(whose: string): void {
    this.lastChange = whose;
  }
  /** Its effects take turns with that of the timer. */
  async timers(whose: string): Promise<void> {
    this.turn.schedule(this.rings, 1, whose);
    for (let i = 0; i < 3; i++) await this.turn.outside("mail", whose, 0);
  }
  private rings(whose: string): void {
    see("timer", whose);
    this.turn.outside("mail", whose, 0, "a timer's effect");
  }
  logs(_whose: string): void {
    this.turn.log.info("something");
  }
  refuses(whose: string): never {
    throw new Rejection(whose);
  }
  /** Its caller does not wait for what it begins. */
  sendsAway(whose: string): void {
    void this.goesOn(whose);
  }
  private async goesOn(whose: string): Promise<void> {
    await this.turn.sleep(1);
    see("behind an await that nobody waits for", whose);
  }
}

const directory = scratchDirectory("context");

const shop = app({ version: 1 })
  .service("shop", () => new Shop())
  .service("stock", () => new Stock())
  .outside(effects)
  .metrics({ open: () => (see("metric"), 1) })
  .http({
    authenticate: async (request) => {
      const whose = request.headers.get("x-user")!;
      see("authenticate", whose);
      await new Promise((next) => setTimeout(next, 1));
      return { id: whose };
    },
    status: ({ message }) => (see("status", message), 409),
  });

const adminToken = "the-admin-token-of-this-test";
const start = (options: object = {}): Promise<MaceNode<{ shop: Shop; stock: Stock }>> =>
  startNode({
    app: shop,
    name: "shop",
    data: join(directory, "shop"),
    http: "127.0.0.1:0",
    adminToken,
    onNote: ({ message }: { readonly message: string }) => {
      if (message === "something") see("onNote");
    },
    onTakenOver: () => see("onTakenOver"),
    ...options,
  } as never);

let node: MaceNode<{ shop: Shop; stock: Stock }>;
let server: ReturnType<typeof createServer>;
before(async () => {
  // A program may start its node when the first request needs it.
  node = await user.run("ann", () => start());
  assertFound({ constructor: "none", born: "none" });
  server = createServer((request, response) =>
    user.run(String(request.headers["x-user"]), () => {
      response.on("finish", () => see("the program's server", String(request.headers["x-user"])));
      node.middleware(request, response, () => {
        see("next", String(request.headers["x-user"]));
        response.end("null");
      });
    }),
  ).listen(0, "127.0.0.1");
  await new Promise((listening) => server.once("listening", listening));
});
after(async () => {
  server.close();
  server.closeAllConnections();
  await node.stop();
});

type Ask = (method: string, whose: string) => Promise<unknown>;
const post = (path: string, whose: string): [string, RequestInit] => [
  path,
  {
    method: "POST",
    headers: { "content-type": "application/json", "x-user": whose },
    body: JSON.stringify([whose]),
  },
];
const ways: Record<string, Ask> = {
  "node.client": (method, whose) =>
    user.run(whose, async () => {
      await (node.client("shop") as any)
        [method](whose)
        .catch((error: unknown) => assert.ok(error instanceof Rejection));
      see("the caller", whose);
    }),
  "node.middleware": async (method, whose) => {
    const { port } = server.address() as AddressInfo;
    await (await fetch(...post(`http://127.0.0.1:${port}/shop/${method}`, whose))).text();
  },
  "node.fetch": (method, whose) =>
    user.run(whose, async () => {
      await node.fetch(new Request(...post(`http://shop/shop/${method}`, whose)));
      see("the caller", whose);
    }),
};

/** For each message that both users send at the same time: what it reaches, and in whose context. */
const table: Record<string, Record<string, string>> = {
  handler: { schema: "own", handler: "own" },
  awaits: {
    "behind an await": "own",
    "behind a pause": "own",
    "another service": "own",
    effect: "own",
    "effect, behind its await": "own",
    "another service, behind its await": "own",
    "behind two at once": "own",
  },
  alone: { exclusive: "own", "exclusive, behind its await": "own" },
  effects: {
    effect: "own",
    "effect, behind its await": "own",
    "effect, later try": "own",
    "behind an effect": "own",
  },
  enters: { effect: "own", "effect, behind its await": "own", "behind a context that the handler has entered": "own" },
  isLate: { "effect that is too late": "own" },
  continues: {
    "another service": "own",
    effect: "own",
    "effect, behind its await": "own",
    "another service, behind its await": "own",
    continuation: "own",
  },
  changes: { aspect: "own" },
  timers: {
    timer: "none",
    effect: "own",
    "effect, behind its await": "own",
    "a timer's effect": "none",
    "a timer's effect, behind its await": "none",
  },
  sendsAway: { "behind an await that nobody waits for": "none" },
  logs: { onNote: "none" },
  refuses: {},
};

/** What the program finds around each call, whatever the call does. */
const around: Record<string, Record<string, string>> = {
  "node.client": { "the caller": "own" },
  "node.middleware": { authenticate: "own", "the program's server": "own" },
  "node.fetch": { authenticate: "own", "the caller": "own" },
};

/** Waits for what goes on after the answer. */
const rest = (): Promise<void> =>
  until("the node has nothing to do", () => {
    const { timers, effects, local, calls } = nodeInternals(node).kernel.view.state;
    return timers.size + effects.size + local.size + calls.size === 0;
  });

for (const [way, ask] of Object.entries(ways)) {
  for (const [method, expected] of Object.entries(table))
    test(`two users at a time call ${method} through ${way}`, async () => {
      for (let round = 0; round < 5; round++) await Promise.all(users.map((whose) => ask(method, whose)));
      await rest();
      const isRefused = method === "refuses";
      assertFound({ ...expected, ...around[way], ...(isRefused ? { status: "own" } : {}) });
    });

  test(`what another user sets off goes on in the context of its caller through ${way}`, async () => {
    const eve = (method: "open" | "happens" | "cancelAll"): Promise<void> =>
      user.run("eve", () => node.client("shop")[method]()) as Promise<void>;
    const { kernel } = nodeInternals(node);
    const both = (method: string): Promise<unknown> => Promise.all(users.map((whose) => ask(method, whose)));

    let answers = both("guarded");
    await until("both are deferred", () => kernel.view.state.deferred.size === 2);
    await eve("open");
    await answers;
    await eve("close" as never);
    assertFound({ schema: "own", guard: "own and none", deferred: "own", ...around[way] });

    answers = both("waitsForEvent");
    await until("both wait", () => kernel.view.state.suspended?.size === 2);
    await eve("happens");
    await answers;
    await rest();
    assertFound({
      "behind an event": "own",
      effect: "own",
      "effect, behind its await": "own",
      "behind an event and an effect": "own",
      ...around[way],
    });

    answers = both("shares");
    await until("both wait", () => kernel.view.state.suspended?.size === 2);
    await eve("happens");
    await answers;
    assertFound({
      "in a function that both await": "none",
      "behind a promise that both await": "own",
      ...around[way],
    });

    begun = 0;
    answers = both("cancelled");
    await until("both effects run", () => begun === 2);
    await eve("cancelAll");
    await answers;
    await rest();
    assertFound({
      "in a call that another one cancels": "own",
      "effect that nobody waits for": "own",
      ...around[way],
    });
  });
}

test("a node has no context of its own: on its own port, for metrics, and when it ends", async () => {
  const { port } = node.address.http!;
  await Promise.all(
    users.map((whose) => user.run(whose, () => fetch(...post(`http://127.0.0.1:${port}/shop/awaits`, whose)))),
  );
  await (
    await fetch(`http://127.0.0.1:${port}/metrics`, { headers: { authorization: `Bearer ${adminToken}` } })
  ).text();
  assertFound({
    ...Object.fromEntries(Object.keys(table["awaits"]!).map((place) => [place, "none"])),
    authenticate: "none",
    metric: "none",
  });

  const next = await user.run("bob", () => start({ takeOver: true }));
  await until("the old node has ended", () => found.has("onTakenOver"));
  assertFound({ restarted: "none", onTakenOver: "none" });
  node = next;
  begun = 0;
  const lost = user.run("ann", () => node.client("shop").cancelled("ann"));
  await until("its effect runs", () => begun === 1);
  await Promise.all([assert.rejects(lost), user.run("bob", () => node.stop())]);
  assertFound({ "effect that nobody waits for": "own" });

  node = await start({ onFatal: () => see("onFatal") });
  found.clear();
  const { kernel } = nodeInternals(node);
  kernel.step = () => assert.fail("a bug");
  user.run("ann", () => void Promise.resolve(node.client("shop").open()).catch(() => {}));
  await until("the node has noticed it", () => found.has("onFatal"));
  assertFound({ onFatal: "none" });
});
