/** Goal: volatile fields do not remember a run that the node has taken back. Method: each way to undo a run, for keys awake and asleep. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Rejection } from "#maceken/index.js";
import { activeTurn } from "#maceken/turn/running/active-turn.js";
import { waitFor } from "#maceken/turn/running/needs.js";
import { callee, type Code, hooks, numberOf, refuse, type Setting, startKeys } from "./scripted-keys.ts";

type Keys = ReturnType<typeof startKeys>;
const [once, twice] = [
  [1, 1, 1],
  [2, 2, 2],
];
const nothing = () => {};
const bug = () => JSON.parse("{");

function wait(): never {
  throw waitFor(activeTurn("a test"), { kind: "disk" }, "the test lets it wait");
}

function atFirst(code: Code): Code {
  let runs = 0;
  return (key) => (runs++ === 0 ? code(key) : undefined);
}

function ignoringErrors(run: () => void): void {
  try {
    run();
  } catch {}
}

const freezeAndRefuse: Code = (key) => (Object.freeze(key.entries.at(-1)), refuse());

/** A failed call that has frozen a new object cannot be rolled back in place. */
function runAgain(): void {
  callee("c", (key) => key.entries.push({}));
  ignoringErrors(() => callee("c", freezeAndRefuse));
}

const readAndRefuse = () => (callee("a", nothing, "read"), refuse());
const rollBackRead = () => ignoringErrors(() => callee("c", readAndRefuse));

/** Each undoes the first use of the key "a". */
const undos: Record<string, (keys: Keys) => unknown> = {
  "a refusal": ({ call }) => call("a", refuse),
  "a refused read": ({ call }) => call("a", refuse, "read"),
  "a bug": ({ call }) => call("a", bug),
  "a wait": (keys) => keys.wait("a", "run", atFirst(wait)),
  "a second run": ({ call }) => call("a", runAgain),
  "a refused caller": ({ call }) => call("b", readAndRefuse),
  "a rolled back caller": ({ call }) => call("b", rollBackRead),
  "a rolled back caller and another call": ({ call }) => call("b", () => (rollBackRead(), callee("a", nothing))),
};

function withRestart(setting: Setting, stores: Code = nothing): Keys {
  const keys = startKeys(setting);
  hooks.restarted = (key) => (key.add(), stores(key));
  return keys;
}

for (const [name, undo] of Object.entries(undos)) {
  test(`a restarted() that stores nothing counts as done after ${name}`, () => {
    for (const where of ["asleep", "recovered"] as const) {
      const keys = withRestart({ keys: where });
      undo(keys);
      assert.deepEqual(keys.counts("a"), once, where);
    }
  });

  test(`a restarted() that stores runs again on new volatile fields after ${name}, or the node warns`, () => {
    const cases: [Setting, number[]][] = [
      [{ keys: "asleep" }, once],
      [{ keys: "recovered" }, once],
      [{ keys: "recovered", sleep: false }, twice],
    ];
    for (const [setting, counts] of cases) {
      const keys = withRestart(setting, (key) => key.entries.push("restarted"));
      undo(keys);
      const seen = [keys.counts("a"), keys.entries("a"), keys.warnings().length];
      assert.deepEqual(seen, [counts, ["restarted"], counts === once ? 0 : 1], JSON.stringify(setting));
    }
  });
}

test("no write and no work of a restarted() is mistaken for a change of volatile fields", () => {
  const store = numberOf((key) => key.entries.push(1));
  const changes: [Code, Code][] = [
    [(key) => (key.entries = [1]), (key) => key.entries[0]],
    [(key) => (key.more = undefined), (key) => Number("more" in key)],
    [(key) => (key.tally.more = 1), (key) => key.tally.more],
    [(key) => key.turn.send(key.run, store), (key) => key.entries.length],
    [(key) => key.turn.schedule(key.run, 5, store), (key) => key.entries.length],
    [(key) => void key.after(0, store), (key) => key.entries.length],
  ];
  for (const [change, read] of changes) {
    const keys = withRestart({ keys: "recovered" }, change);
    keys.call("a", refuse);
    keys.wait("a", "run", nothing);
    assert.deepEqual([keys.call("a", read), keys.counts("a")], [1, once], String(change));
  }
});

test("a restarted() that has thrown runs again on new volatile fields", () => {
  for (const setting of [{ keys: "asleep" }, { keys: "recovered" }] as const)
    for (const [id, code] of [
      ["a", nothing],
      ["desk", () => ignoringErrors(() => callee("a", nothing))],
    ] as const) {
      const keys = withRestart(setting, atFirst(bug));
      keys.call(id, code);
      assert.deepEqual(keys.counts("a"), once);
    }
});

const addAnd =
  (then: Code): Code =>
  (key) => (key.add(), then(key));

/** Each has the node run a handler of the key "a" twice. */
const repetitions: Record<string, (keys: Keys) => unknown> = {
  "a wait": (keys) => keys.wait("a", "run", addAnd(atFirst(wait))),
  "a wait behind an await": (keys) => keys.wait("a", "later", addAnd(atFirst(wait))),
  "a second run": ({ call }) => call("a", addAnd(runAgain)),
  "a second run of its caller": ({ call }) => call("b", () => (callee("a", addAnd(nothing)), runAgain())),
  "the retry of a message": (keys) =>
    keys.wait("a", "run", (key) => void key.turn.send(key.run, numberOf(addAnd(atFirst(bug))))),
  "the retry of a timer": (keys) =>
    keys.wait("a", "run", (key) => void key.turn.schedule(key.run, 5, numberOf(addAnd(atFirst(bug))))),
  "the failure of another function": (keys) =>
    keys.wait("a", "run", (key) => {
      const sleep = key.turn.sleep(5);
      for (const code of [addAnd(nothing), refuse]) void key.after(sleep, numberOf(code));
    }),
};

for (const [name, repeat] of Object.entries(repetitions))
  test(`a handler runs on new volatile fields after ${name}, or the node warns`, () => {
    for (const [setting, expected] of [
      [{ keys: "asleep" }, [once, 0]],
      [{ keys: "recovered" }, [once, 0]],
      [{ keys: "recovered", sleep: false }, [twice, 1]],
    ] as const) {
      const keys = startKeys(setting);
      repeat(keys);
      assert.deepEqual([keys.counts("a"), keys.warnings().length], expected, JSON.stringify(setting));
    }
  });

test("a named service keeps its volatile fields, and gets one warning", () => {
  const keys = startKeys();
  for (const _ of [1, 2]) keys.wait("desk", "run", addAnd(atFirst(wait)));
  assert.deepEqual(keys.counts("desk"), [4, 4, 4]);
  assert.match(
    keys
      .warnings()
      .map(({ message }) => message)
      .join("\n"),
    /^a handler was undone .* of Plain, Tally stays.*$/,
  );
});

test("the volatile changes of a handler that is not repeated stay", () => {
  for (const where of ["asleep", "recovered"] as const) {
    const keys = withRestart({ keys: where });
    for (const method of ["run", "later"]) for (const end of [refuse, bug]) keys.wait("a", method, addAnd(end));
    keys.call("b", () => ignoringErrors(() => callee("a", addAnd(refuse))));
    assert.deepEqual([keys.counts("a"), keys.warnings()], [[6, 6, 6], []]);
  }
});

test("a deferred message waits again if its guard has read a volatile field that is new now", () => {
  for (const undo of [wait, bug, runAgain]) {
    const keys = startKeys();
    const undoOnce = atFirst(undo);
    keys.call("a", (key) => (undoOnce(key), key.entries.push("ran")), "whenOpen");
    for (const expected of [[], ["ran"]]) {
      keys.wait("a", "run", (key) => (key.isOpen = true));
      assert.deepEqual(keys.entries("a"), expected, undo.name);
    }
    assert.equal(keys.node.kernel.state.dead.size, 0);
  }
});

test("a caller gets the details of a Rejection as they were thrown", () => {
  const complain: Code = (key) => {
    key.entries.push("no address");
    throw new Rejection("incomplete", { problems: key.entries });
  };
  const expected = { problems: ["no address"] };
  const keys = startKeys({ keys: "recovered" });
  for (const method of ["run", "later"]) assert.deepEqual(keys.wait("a", method, complain).error.details, expected);
  const detailsOf = (call: Code) => keys.wait("desk", "run", call).error.details;
  assert.deepEqual(
    detailsOf(() => callee("a", complain)),
    expected,
  );
  assert.deepEqual(
    detailsOf(() => callee("new", complain, "make")),
    expected,
  );
  assert.deepEqual(
    detailsOf(() => callee("b", () => callee("a", complain))),
    expected,
  );
  hooks.restarted = complain;
  assert.deepEqual(
    detailsOf(() => callee("c", nothing)),
    expected,
  );
  assert.deepEqual(keys.entries("a"), []);
});
