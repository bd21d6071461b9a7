/**
 * Goal: a first message keeps its key for every change that the heap would store, and for nothing else. Method: a table of changes, each of
 * which a simulated node makes as the only write of a key's first message.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app, list, type Messages, persistent, ref, Service, type Timer } from "#maceken/index.js";
import { startSystem } from "#maceken/testing/testing.js";
import { outcomeOf } from "./desk.ts";

class Draft {}
class Signed {}

class Length {
  readonly amount: number;
  constructor(amount: number) {
    this.amount = amount;
  }
}
class Metres extends Length {}
class Feet extends Length {}
persistent(Metres, { encode: ({ amount }) => ({ amount }), decode: ({ amount }) => new Metres(amount) });
persistent(Feet, { encode: ({ amount }) => ({ amount }), decode: ({ amount }) => new Feet(amount) });

class Colour {
  static readonly red = new Colour();
  static readonly green = new Colour();
}

type Fields = Record<string, any>;

/** These leave all names and values as they were. */
const subtleChanges: Record<string, (fields: Fields) => unknown> = {
  class: (fields) => (fields["stage"] = new Signed()),
  "encoded-class": (fields) => (fields["width"] = new Feet(1)),
  swap: (fields) => fields["stages"].reverse(),
  constant: (fields) => (fields["colour"] = Colour.green),
  pattern: (fields) => (fields["pattern"] = /b/),
  "pattern-in-place": (fields) => fields["pattern"].compile("a", "i"),
  "array-to-set": (fields) => (fields["tags"] = new Set(fields["tags"])),
  "object-to-map": (fields) => (fields["options"] = new Map(Object.entries(fields["options"]))),
  view: (fields) => (fields["view"] = new Int8Array(fields["view"].buffer, 1, 2)),
  "equal-object": (fields) => (fields["tags"] = [...fields["tags"]]),
  freeze: (fields) => Object.freeze(fields["tags"]),
  seal: (fields) => Object.seal(fields["options"]),
  prototype: (fields) => Object.setPrototypeOf(fields["stage"], Signed.prototype),
  hidden: (fields) => Object.defineProperty(fields["options"], "size", { enumerable: false }),
  "read-only": (fields) => Object.defineProperty(fields["options"], "size", { writable: false }),
};

const changes: typeof subtleChanges = {
  ...subtleChanges,
  "property-of-view": (fields) => (fields["view"].unit = "mm"),
  "negative-zero": (fields) => (fields["options"].size = -0),
  "length-of-holes": (fields) => (fields["holes"].length = 9),
  ref: (fields) => (fields["peer"] = ref(Form, "other")),
};

const unstorableChanges: typeof subtleChanges = {
  native: (fields) => (fields["stage"] = new AbortController()),
  boxed: (fields) => (fields["stage"] = Object(1)),
  symbol: (fields) => (fields["options"][Symbol("note")] = 1),
  closed: (fields) => Object.preventExtensions(fields["options"]),
};

class Form extends Service {
  static readonly messages: Messages<Form> = { write: true, cheat: { readOnly: true }, look: true, arm: true };
  static readonly lists = {
    all: list((form: Form) => {
      if (form.changeInList !== undefined) subtleChanges[form.changeInList]!(form.fields);
      return { row: 1 };
    }),
  };
  readonly fields: Fields = {
    stage: new Draft(),
    stages: [new Draft(), new Signed()],
    width: new Metres(1),
    colour: Colour.red,
    pattern: /a/,
    tags: ["new"],
    options: { size: 0 },
    view: new Uint8Array(4),
    holes: new Array(3),
    peer: ref(Trial, "first"),
    error: new RangeError("none yet"),
  };
  changeInList: string | undefined;

  constructor(_id: string) {
    super();
  }
  write(what: string) {
    (changes[what] ?? unstorableChanges[what]!)(this.fields);
  }
  cheat(what: string) {
    this.write(what);
  }
  look() {
    return Object.keys(this.fields).length;
  }
  arm(what: string) {
    this.changeInList = what;
  }
}

/** Its birth writes to objects that are stored already. */
class Trial extends Service {
  static readonly messages: Messages<Trial> = { look: true, extend: true, count: true, note: true };
  static registry: Registry;
  static expiry: Timer;
  readonly id: string;

  constructor(id: string) {
    super();
    this.id = id;
  }
  born() {
    Trial.expiry = this.turn.schedule(this.look, "1 h");
    Trial.registry.total++;
    Trial.registry.notes.set(this.id, []);
  }
  look() {}
  extend() {
    Trial.expiry.cancel();
  }
  count() {
    Trial.registry.total++;
  }
  note() {
    Trial.registry.notes.get(this.id)!.push("seen");
  }
}

class Registry extends Service {
  static readonly messages: Messages<Registry> = { look: true };
  total = 0;
  readonly notes = new Map<string, string[]>();
  async look(id: string) {
    await ref(Trial, id).look();
  }
}

/** Can never be stored, because it holds a function. */
class Greeter extends Service {
  static readonly messages: Messages<Greeter> = { greet: true, count: true };
  readonly style = { format: (name: string) => `Hello, ${name}` };
  readonly tally = { [Symbol.toStringTag]: "Tally", count: 0 };

  constructor(_id: string) {
    super();
  }
  greet(name: string) {
    return this.style.format(name);
  }
  count() {
    this.tally.count++;
  }
}

const office = app({ version: 1 })
  .service("registry", () => (Trial.registry = new Registry()))
  .keyed("forms/:id", Form)
  .keyed("trials/:id", Trial, { sleep: false })
  .keyed("greeters/:id", Greeter);

test("every change that the heap stores keeps a new key, and is refused in a message that may only read", async () => {
  await using system = await startSystem({ office });
  const form = system.client("office/forms");
  await form("unused").look();
  assert.equal(system.read("office/forms")("unused"), undefined);
  for (const what of Object.keys(changes)) {
    assert.equal(await outcomeOf(form(what).cheat(what)), "MK_READ_ONLY", what);
    await form(what).write(what);
    assert.notEqual(system.read("office/forms")(what), undefined, what);
  }
});

test("a first write that cannot be stored fails, and a key that cannot be stored can still be read", async () => {
  await using system = await startSystem({ office });
  const isRefused = { code: "MK_VALUE_NOT_PERSISTENT" };
  for (const what of Object.keys(unstorableChanges))
    await assert.rejects(system.client("office/forms")(what).write(what), isRefused, what);
  const greeter = system.client("office/greeters")("a");
  assert.equal(await greeter.greet("Ann"), "Hello, Ann");
  await assert.rejects(greeter.count(), isRefused);
});

test("a first message keeps its key if it only changes again what the birth has changed", async () => {
  await using system = await startSystem({ office });
  const trial = system.client("office/trials");
  await trial("unused").look();
  await system.client("office/registry").look("unused");
  for (const method of ["extend", "count", "note"] as const) await trial(method)[method]();
  const { total, notes } = system.read("office/registry")!;
  assert.equal(total, 4);
  assert.deepEqual(Object.fromEntries(notes), { extend: [], count: [], note: ["seen"] });
});

test("the function of a list may replace or close new objects as long as their values stay", async () => {
  await using system = await startSystem({ office });
  for (const what of Object.keys(subtleChanges)) await system.client("office/forms")(what).arm(what);
  assert.equal(Object.isFrozen(system.read("office/forms")("freeze")!.fields["tags"]), true);
});
