/** Goal: the log and the model checker report what differs between two copies, and nothing else. Method: a copy is edited. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { stateDifference } from "#maceken/check/node/state-difference.js";
import { changesBetween } from "#maceken/observe/log/describe-visits.js";

function stateOf(service: object): any {
  const none = new Map();
  return {
    services: new Map([["s", service]]),
    timers: none,
    deferred: none,
    local: none,
    effects: none,
    calls: none,
    dead: none,
  };
}

test("the log follows objects, and the checker follows paths", () => {
  const [a, b] = [{ n: 1 }, { n: 2 }];
  const earlier: any = { a, b, chosen: a, items: [{ n: 3 }, { n: 4 }], twins: new Set([{}, {}]), at: new Date(0) };
  Object.assign(earlier, {
    self: earlier,
    bytes: new Uint8Array(2),
    match: /a/.exec("a"),
    counts: new Map([
      [{ k: 1 }, 1],
      [{ k: 2 }, 2],
    ]),
  });
  const cases: readonly (readonly [edit: (copy: any) => unknown, log: string, checker: string])[] = [
    [() => {}, "", ""],
    [(s) => s.a.n++, "s.a.n: 1 -> 2", "s.a.n: 1 -> 2"],
    [(s) => Object.assign(s, { chosen: s.b }), "s.chosen: { n: 1 } -> { n: 2 }", "s.chosen.n: 1 -> 2"],
    [(s) => s.items.shift(), "s.items at 0: 1 out ({ n: 3 })", "s.items[0]: { n: 3 }, removed"],
    [(s) => s.items.splice(1, 0, 7), "s.items at 1: 1 in (7)", "s.items[1]: 7, inserted"],
    [(s) => s.items.push(7), "s.items.push(7)", "s.items[2]: 7, new"],
    [(s) => s.counts.set([...s.counts.keys()][0], 5), "s.counts.set({ k: 1 }, 5) (was 1)", "s.counts.get(…): 1 -> 5"],
  ];
  for (const [edit, log, checker] of cases) {
    const later = structuredClone(earlier);
    edit(later);
    assert.equal(
      changesBetween("s", earlier, later)
        .map(({ text }) => text)
        .join(),
      log,
    );
    assert.equal(stateDifference(stateOf(earlier), stateOf(later)).join(), checker);
  }
});
