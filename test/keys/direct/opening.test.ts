/** Goal: a program cannot tell that a key was asleep, was due for an upgrade, or lay on a slow disk. Method: one kernel with real sorted files. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, direct, finalCall, list, type Messages, ref, Rejection, Service, volatile } from "#maceken/index.js";
import { KernelOnFiles } from "../../lib/kernel-on-files.ts";
import { codeOf } from "./boxes.ts";
import { appOf as appOfText } from "../sleep/versions.ts";

type Code = (key: any) => unknown;
const codes: Code[] = [];
const numberOf = (code: Code) => codes.push(code) - 1;
const hooks: Partial<Record<"upgraded" | "restarted" | "born" | "cache", Code>> = {};
const range = (count: number) => Array.from({ length: count }, (_, at) => `${at}`);
const no = (): never => {
  throw new Rejection("no", { code: "NO" });
};

class Plain extends Service {
  static readonly messages: Messages<Plain, Pick<Plain, "make" | "run" | "read">> = {
    make: { creates: true },
    run: true,
    read: { readOnly: true },
  };
  readonly id: string;
  value: any = 0;
  constructor(org = "", id = org) {
    super();
    this.id = id;
  }
  make(code: number): any {
    return codes[code]!(this);
  }
  run(code: number): any {
    return codes[code]!(this);
  }
  async failLater() {
    await this.turn.sleep(1);
    JSON.parse("{");
  }
  async runLater(code: number) {
    await this.turn.send(this.keep, 0);
    return this.run(code);
  }
  keep(value: unknown) {
    this.value = value;
  }
  read(code: number): any {
    return codes[code]!(this);
  }
}
class Org extends Plain {}
class Ticket extends Plain {
  static readonly lists = { open: list(({ id, value }: Ticket) => (value === "closed" ? undefined : { row: id })) };
  upgraded() {
    hooks.upgraded?.(this);
  }
}
class Cached extends Plain {
  cache = volatile(() => (hooks.cache?.(this), new Set<string>()));
}
class Session {
  cache = volatile(() => new Set<string>());
}
class Hooked extends Plain {
  restarted() {
    hooks.restarted?.(this);
  }
}
/** Any message makes such a key, which is kept only if the message does something. */
class Implicit extends Plain {
  static override readonly messages = { run: true, read: { readOnly: true } } as any;
  born() {
    hooks.born?.(this);
  }
}
class Desk extends Cached {}
class Gate extends Service {
  static readonly messages: Messages<Gate> = { pass: { guard: () => false } };
  pass() {}
}

const appOf = (version: number) =>
  (app({ version, parts: false, failure: "answer" }) as any)
    .keyed("orgs/:org", Org)
    .keyed("orgs/:org/tickets/:id", Ticket, { needsOwner: true })
    .keyed("cached/:id", Cached)
    .keyed("hooked/:id", Hooked)
    .keyed("implicit/:id", Implicit)
    .service("desk", () => new Desk())
    .service("gate", () => new Gate());

function callee(type: typeof Plain, ...params: string[]) {
  const call =
    (method: string) =>
    (code: Code = () => {}) =>
      (direct as any)(type, ...params)[method](numberOf(code));
  return { make: call("make"), run: call("run"), read: call("read") };
}
const ticket = (id: string) => callee(Ticket, "a", id);
const valueOf = ({ value }: Plain) => value;

/** All keys that `setUp` makes are asleep, and no key falls asleep later. `runs` counts the runs of the last request's handler. */
function start(setUp: Code, limits = {}) {
  for (const name of Object.keys(hooks)) delete hooks[name as keyof typeof hooks];
  let sleeps = true;
  const node = new KernelOnFiles(appOf(1), { sleepsNow: () => sleeps, limits });
  const counted = (code: Code) => {
    started.runs = 0;
    return [numberOf((key) => (started.runs++, code(key)))];
  };
  const started = {
    node,
    runs: 0,
    call: (target: string, code: Code): any => node.call(target, counted(code)),
    awake: () => node.kernel.state.keyed!.size,
    /** The request comes before the pass of the upgrade has reached the last keys. */
    upgradeAndCall(target: string, code: Code): any {
      node.restart(appOf(2), { settles: false });
      return started.call(target, code);
    },
  };
  started.call("orgs.--a.make", (org) => void setUp(org));
  assert.equal(started.awake(), 0);
  sleeps = false;
  return started;
}
const withTickets = (count: number, value: unknown = 0, limits = {}) =>
  start(() => range(count).map((id) => ticket(id).make((key) => void (key.value = value))), limits);

test("a loop takes the first or the last row until none is left, over small and large sleepers", () => {
  for (const [value, reverse] of [
    [0, false],
    [0, true],
    ["x".repeat(20_000), false],
  ] as const) {
    const keys = withTickets(9, value);
    const closed = keys.call("orgs.--a.run", () => {
      const closed = [];
      ticket("4").run((key) => (key.value = "closed"));
      while (Ticket.lists.open().count() > 0 && closed.length < 20) {
        const [id] = Ticket.lists.open().page({ limit: 1, reverse }).rows;
        closed.push(ticket(id!).run((key) => ((key.value = "closed"), key.id)));
      }
      return closed.join("");
    });
    assert.deepEqual([closed, keys.runs], [reverse ? "87653210" : "01235678", 1]);
    keys.node.restart();
    assert.equal(
      keys.call("orgs.--a.read", () => Ticket.lists.open().count()),
      0,
    );
  }
});

test("callees are upgraded once, before their handlers, however many they are", () => {
  const keys = withTickets(300, 5);
  let upgrades = 0;
  hooks.upgraded = (key) => [upgrades++, (key.value = { cents: 100 * key.value })];
  const total = keys.upgradeAndCall("orgs.--a.run", () => {
    codeOf(() => ticket("99").run((key) => (key.value.cents++, no())));
    return range(300).reduce((sum, id) => sum + ticket(id).read(valueOf).cents, 0);
  });
  assert.deepEqual([total, keys.runs, upgrades], [150_000, 1, 300]);
});

test("an upgrade that is rolled back with its caller runs again on the stored key", () => {
  const keys = withTickets(300, 5);
  hooks.upgraded = (key) => [
    (key.value *= 100),
    key.turn.schedule(
      key.run,
      1_000,
      numberOf((key) => key.value++),
    ),
  ];
  keys.upgradeAndCall("orgs.--a.run", () => {
    codeOf(() => ticket("98").run(() => (ticket("99").run((key) => key.value++), no())));
    ticket("99").run((key) => (key.value += 10));
  });
  keys.node.restart();
  keys.node.pass(5_000);
  assert.equal(
    keys.call("orgs.--a.read", () => ticket("99").read(valueOf)),
    511,
  );
});

for (const removal of ["end", "erase"] as const) {
  const make = (id: string) => ticket(id).make((key) => ++key.value);
  const cases: Record<string, [Code, unknown]> = {
    "at once": [() => make("99"), 1],
    "after a read has found it missing": [() => [codeOf(ticket("99").read), make("99")], ["MK_NO_SUCH_KEY", 1]],
    "after an await": [(org) => org.runLater(numberOf(() => make("99"))), 1],
    "inside another call, and in a try block": [() => ticket("1").run(() => codeOf(() => make("99"))), "ok"],
    "with more such callees than may wake in a row": [
      () => range(10).flatMap((id) => [make(`9${id}`), make(`8${id}`)]),
      Array(20).fill(1),
    ],
  };
  for (const [how, [code, expected]] of Object.entries(cases))
    test(`a creating call makes a key again that its upgrade ${removal}s, ${how}`, () => {
      const keys = withTickets(300, 5, { turnsPerStep: 1 });
      hooks.upgraded = (key) => /^[89].$/.test(key.id) && key.turn[removal]();
      assert.deepEqual(keys.upgradeAndCall("orgs.--a.run", code), expected);
      assert.ok(keys.runs > 1 || how === "after an await", "the call has come before the pass");
      keys.node.restart();
      assert.equal(
        keys.call("orgs.--a.read", () => ticket("99").read(valueOf)),
        1,
      );
    });

  test(`a one-way message is not lost if it creates a key that its upgrade ${removal}s`, () => {
    const keys = withTickets(300, 5, { turnsPerStep: 1 });
    hooks.upgraded = (key) => key.id === "99" && key.turn[removal]();
    const book = numberOf(() => make("99"));
    keys.upgradeAndCall("orgs.--a.run", (org) => void org.turn.send(org.run, book));
    assert.equal(
      keys.call("orgs.--a.read", () => ticket("99").read(valueOf)),
      1,
    );
  });

  test(`a creating call is still refused if a call of its own turn ${removal}s the upgraded key`, () => {
    const keys = withTickets(300, 5, { turnsPerStep: 1 });
    const seen = keys.upgradeAndCall("orgs.--a.run", () => {
      ticket("99").run((key) => key.turn[removal]());
      return codeOf(ticket("99").make);
    });
    assert.deepEqual([seen, keys.runs], ["MK_NO_SUCH_KEY", 1]);
  });
}

test("a callee that cannot be opened throws to its caller, and stays as it was", () => {
  const faults: [Code, string][] = [
    [(key) => [(key.value = 1), JSON.parse("{")], "MK_UPGRADE_FAILED"],
    [no, "MK_UPGRADE_FAILED"],
    [(key) => (key.value = { format: () => "" }), "MK_UPGRADE_FAILED"],
    [(key) => key.turn.end(), "MK_NO_SUCH_KEY"],
  ];
  for (const [fault, code] of faults) {
    const keys = withTickets(300);
    hooks.upgraded = (key) => key.id === "99" && fault(key);
    const seen = keys.upgradeAndCall("orgs.--a.run", (org) => {
      org.value = [codeOf(ticket("99").run), codeOf(ticket("99").read), codeOf(ticket("98").run)];
      return org.value;
    });
    assert.deepEqual([seen, keys.runs], [[code, code, "ok"], 1]);
    delete hooks.upgraded;
    keys.node.restart();
    assert.deepEqual(keys.call("orgs.--a.read", valueOf), seen);
    if (code !== "MK_NO_SUCH_KEY")
      assert.equal(
        keys.call("orgs.--a.read", () => ticket("99").read(valueOf)),
        0,
      );
  }
});

test("so does a callee whose volatile field cannot be made, or whose `restarted()` throws", () => {
  const keys = start(() => [callee(Cached, "1").make(), callee(Hooked, "1").make()]);
  hooks.cache = hooks.restarted = () => JSON.parse("{");
  const calls = [callee(Cached, "1"), callee(Hooked, "1")].flatMap(({ read, run }) => [read, run]);
  assert.deepEqual(
    keys.call("orgs.--a.run", () => calls.map(codeOf)),
    ["MK_UPGRADE_FAILED", "MK_UPGRADE_FAILED", "MK_HANDLER_FAILED", "MK_HANDLER_FAILED"],
  );
});

test("no key is made below a sleeping owner that has ended in the turn", () => {
  const own = withTickets(1).call(
    "orgs.--a.run",
    (org) => (org.turn.end({ keepKeysBelow: true }), codeOf(ticket("new").make)),
  );
  const called = withTickets(1).call("desk.run", () => {
    callee(Org, "a").run((org) => org.turn.end({ keepKeysBelow: true }));
    return codeOf(ticket("new").make);
  });
  assert.deepEqual([own, called], ["MK_NO_SUCH_KEY", "MK_NO_SUCH_KEY"]);
});

test("the first write wakes a key that has a volatile field, also inside a value, or a `restarted()`", () => {
  for (const isDirect of [false, true]) {
    const keys = start((org) => [(org.value = new Session()), callee(Cached, "a").make(), callee(Hooked, "a").make()]);
    const write = (type: typeof Plain, kind: string, code: Code) =>
      isDirect ? keys.call("desk.run", () => callee(type, "a").run(code)) : keys.call(`${kind}.--a.run`, code);
    let restarts = 0;
    hooks.restarted = () => restarts++;
    const sizes = range(3).map((word) => [
      write(Cached, "cached", (key) => key.cache.add(word).size),
      write(Org, "orgs", (key) => key.value.cache.add(word).size),
      write(Hooked, "hooked", () => restarts),
    ]);
    assert.deepEqual(sizes[2], [3, 3, 1]);
  }
});

test("a read runs once, and wakes its key only if `restarted()` changes something", () => {
  const keys = start(() => range(4).map((id) => callee(Hooked, id).make()));
  const restarted: string[] = [];
  hooks.restarted = (key) => [restarted.push(key.id), key.id >= "2" && key.value++];
  for (const id of "0202")
    assert.deepEqual([keys.call(`hooked.--${id}.read`, valueOf), keys.runs], [Number(id) / 2, 1]);
  assert.deepEqual(
    keys.call("desk.read", () => [..."1313"].map((id) => callee(Hooked, id).read(valueOf))),
    [0, 1, 0, 1],
  );
  assert.deepEqual([restarted.join(""), keys.runs, keys.awake()], ["0213", 1, 2]);
});

test("a turn that has used a service with volatile fields reads a slow disk at once, and any other turn waits", () => {
  const add = (key: Cached) => key.cache.has("word") || [key.cache.add("word"), key.value++];
  const turns: [string, Code, boolean][] = [
    ["cached.--1.run", add, true],
    ["desk.run", add, true],
    ["implicit.--1.run", () => callee(Cached, "new").make(add), true],
    ["implicit.--1.run", () => {}, false],
  ];
  for (const [target, code, runsOnce] of turns) {
    const keys = start(() => [callee(Cached, "1").make(), ticket("1").make()]);
    keys.call("desk.run", () => callee(Cached, "new").make());
    keys.node.files.isSlow = true;
    const count = keys.call(target, (key) => (code(key), ticket("1").run(() => Ticket.lists.open().count())));
    assert.deepEqual([count, keys.runs === 1], [1, runsOnce], target);
  }
});

test("a request that only passes a call on is not bound by what `restarted()` does, but by its own changes", () => {
  const handlers: [Code, boolean][] = [
    [() => {}, true],
    [() => callee(Hooked, "2").read(), true],
    [() => codeOf(() => callee(Hooked, "2").run((key) => (key.value.count++, no()))), true],
    [(key) => (key.value = 1), false],
    [(key) => key.value.count++, false],
    [(key) => key.value.timer.cancel(), false],
    [(key) => [key.value.count++, callee(Hooked, "2").read()], false],
  ];
  for (const [handler, didNotRun] of handlers) {
    const { node } = start(() => [callee(Hooked, "1").make(), callee(Hooked, "2").make()]);
    hooks.restarted = (key) => (key.value = { count: 0, timer: key.turn.schedule(key.run, 1e6, 0) });
    const passOn = numberOf((key) => (handler(key), ref<Gate>("node/gate").pass()));
    const outcome = node.ask("hooked.--1.run", [passOn], { key: "once" });
    node.settle();
    const { code, certainlyDidNotRun } = outcome()!.error as any;
    assert.deepEqual([code, certainlyDidNotRun], ["MK_GUARDED", didNotRun], String(handler));
  }
});

test("opening a callee keeps no key that the request has made without changing it", () => {
  for (const method of ["run", "read"]) {
    const keys = start(() => callee(Hooked, "1").make());
    hooks.born = hooks.restarted = (key) => key.turn.schedule(key.run, 1e6, 0);
    const failAndRead = () => (codeOf(() => callee(Hooked, "1").run(no)), callee(Hooked, "1").read(valueOf));
    assert.equal(keys.call(`implicit.--1.${method}`, failAndRead), 0);
    assert.ok(!keys.node.kernel.state.keyed!.has("implicit.--1"));
  }
});

test("a callee's upgrade stays although the key of the read is not kept", () => {
  const keys = withTickets(300);
  let tokens = 0;
  hooks.upgraded = (key) => (key.value = ++tokens);
  const shown = keys.upgradeAndCall("implicit.--1.read", () => ticket("99").read(valueOf));
  keys.node.restart();
  assert.equal(
    keys.call("desk.read", () => ticket("99").read(valueOf)),
    shown,
  );
  assert.ok(!keys.node.kernel.state.keyed!.has("implicit.--1"));
});

test("a callee keeps its volatile fields, and nothing else, when its caller is refused or fails", () => {
  const keys = start(() => callee(Cached, "1").make());
  for (const [word, fail] of [no, () => JSON.parse("{"), no].entries())
    keys.call("desk.run", () => (callee(Cached, "1").run((key) => [key.value++, key.cache.add(word).size]), fail()));
  assert.deepEqual(
    keys.call("desk.run", () => callee(Cached, "1").run((key) => [key.value, key.cache.size])),
    [0, 3],
  );
});

test("a final call stays without effect although its failed direct call has woken a key with a timer", () => {
  const keys = start(() => callee(Cached, "1").make((key) => void key.turn.schedule(key.keep, 1e8, 1)));
  const fails = numberOf((org) => (codeOf(() => callee(Cached, "1").run(no)), org.failLater()));
  keys.call("desk.run", (desk) => desk.turn.when(finalCall((ref as any)(Org, "a").run(fails)), desk.keep));
  keys.node.pass(100_000);
  assert.equal(
    keys.call("desk.read", (desk) => desk.value.error.certainlyDidNotRun),
    true,
  );
});

test("the timers of a callee follow a change of the clock that came after it was read", () => {
  const hourMs = 3_600_000;
  const { node, call } = start(() => ticket("1").make((key) => void key.turn.schedule(key.keep, 3 * hourMs, 1)));
  node.restartWithSteadyClock();
  call("desk.read", () => ticket("1").read());
  node.setClockForward(2 * hourMs);
  for (const _ of range(8)) [call("desk.run", (desk) => desk.value++), node.pass(5_000)];
  assert.equal(node.kernel.state.sleep!.shifts.length, 1);
  call("desk.run", () => ticket("1").run());
  const [timer] = node.kernel.state.timers.values();
  assert.ok(timer!.dueAt - node.kernel.clock.now > 2.9 * hourMs);
});

test("a failed call leaves nothing in the empty collections that a sleeper gets as new fields", () => {
  const fields = `tags = []; seen = new Map(); ids = new Set(); meta = {};
    use(next) {
      if (next !== undefined) direct(Order, next).use();
      this.tags.push(1); this.seen.set(1, 1); this.ids.add(1); this.meta.x = 1;
      if (this.id === "1") throw new Error("no");
    }
    show() { return this.tags.length + this.seen.size + this.ids.size + Object.keys(this.meta).length; }`;
  const before = `const { direct } = require("maceken");
    class Desk extends Service {
      static messages = { go: true };
      go() {
        direct(Order, "2").show();
        for (const next of "23") try { direct(Order, "1").use(next); } catch {}
        direct(Order, "3").use();
      }
    }`;
  const declares = `.keyed("orders/:id", Order).service("desk", () => new Desk())`;
  const shopOf = (version: number, order: string) =>
    appOfText({ version, order, before, options: "parts: false", declares });
  const node = new KernelOnFiles(shopOf(1, ""), { sleepsNow: () => true });
  const callAll = (method: string) => [..."123"].map((id) => node.call(`orders.--${id}.${method}`));
  callAll("make");
  node.restart(shopOf(2, fields));
  node.call("desk.go");
  assert.deepEqual(callAll("show"), [0, 0, 4]);
  node.restart();
  assert.deepEqual(callAll("show"), [0, 0, 4]);
});
