/** Goal: keys are printed as their callers wrote them, and what is printed can be typed again. Method: tables, and random keys. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withKeyPaths } from "#maceken/observe/format/json-names.js";
import { formatName, nameOfKey, nameOfPath } from "#maceken/base/service-key.js";
import type { Note } from "#maceken/kernel/contract/kernel-effect.js";
import { formatErrorText, formatNames, formatPaths } from "#maceken/observe/format/format-names.js";
import { notePrinter } from "#maceken/observe/format/notes.js";
import { serviceTextsIn, storedNamesOf } from "#maceken/observe/format/typed-keys.js";
import { matchingWord } from "#maceken/observe/format/word-match.js";
import { decodeSequence, encodeSortable } from "#maceken/lists/rows/sortable.js";
import fc from "../lib/fast-check.ts";

const ticket = nameOfPath(["orgs", "acme", "tickets", "17"]);
const url = nameOfKey("https://example.org/a.html")!;

test("names in a text are shown as keys, and the program's own strings stay as they are", () => {
  for (const [text, shown] of [
    [`${ticket}.close("${ticket}")`, `orgs/acme/tickets/17.close("${ticket}")`],
    [`reply of desk/${ticket}.close`, "reply of desk/orgs/acme/tickets/17.close"],
    [`${url}.visit(-1.5)`, '"https://example.org/a.html".visit(-1.5)'],
    ["ann.-40example.org.add failed.", "ann@example.org.add failed."],
    [`${nameOfKey("a\u001b[2J\n\u202eb")}.add`, '"a\\u001b[2J\\n\\u{202e}b".add'],
    ["from 1.-2 to x.-zz", "from 1.-2 to x.-zz"],
  ] as const)
    assert.equal(formatNames(text), shown);
  const isKnown = (name: string): boolean => name === url;
  assert.equal(formatPaths(`${url}.a.b[0]: 1 -> 2`, isKnown), '"https://example.org/a.html".a.b[0]: 1 -> 2');
  assert.equal(formatPaths("a.-20b.items.length"), '"a b".items.length');
});

function printed(note: Omit<Note, "level">, json = false): string {
  let text = "";
  notePrinter({ write: (line) => (text += line), writableLength: 0 }, { json })({ level: "warn", ...note });
  return json ? text : text.replace(/^\S+ warn +/, "").trimEnd();
}

test("a note shows keys by their paths, also as JSON", () => {
  const note = { message: `${ticket}.close failed`, fields: { handler: `${ticket}.close` } };
  assert.equal(printed(note), "orgs/acme/tickets/17.close failed handler=orgs/acme/tickets/17.close");
  assert.equal(JSON.parse(printed(note, true)).message, "orgs/acme/tickets/17.close failed");
  assert.equal(
    printed({
      code: "MK_VALUE_NOT_PERSISTENT",
      message: `${ticket}.close failed (try 1): ${ticket}.done is a function`,
    }),
    "MK_VALUE_NOT_PERSISTENT orgs/acme/tickets/17.close failed (try 1): orgs/acme/tickets/17.done is a function",
  );
});

const dates = "closed 12.-20. May, yes.--no";

test("a report in JSON has paths in its names and texts, and the program's own values as they are", () => {
  const row = { service: "orders.--17" };
  assert.deepEqual(withKeyPaths([{ id: "orders.--17@k3x9ab", what: "orders.--17.pay", count: 2, row }]), [
    { id: "orders/17@k3x9ab", what: "orders/17.pay", count: 2, row },
  ]);
});

test("the program's own notes stay as it has written them", () => {
  assert.equal(
    printed({ service: ticket, message: dates, fields: { days: "12.-20." } }),
    `orgs/acme/tickets/17: ${dates} days=12.-20.`,
  );
});

test("the message of a program's error stays as it is, behind the name of its key", () => {
  for (const words of [
    "failed (try 2): ",
    "failed: Full: ",
    "failed, and no caller waits for the answer: ",
    "failed: MK_OUTSIDE_FAILED: the effect mail failed 5 times: ",
    "threw ",
    "with the idempotency key ",
    "is answered: Rejection: ",
    "is dead letter 3: ",
  ])
    assert.equal(
      printed({ message: `${ticket}.close ${words}${dates}` }),
      `orgs/acme/tickets/17.close ${words}${dates}`,
    );
  assert.equal(
    formatNames(`argument 1 of ${ticket}.move: ${dates}`),
    `argument 1 of orgs/acme/tickets/17.move: ${dates}`,
  );
  assert.equal(
    formatNames(`RangeError: ${dates}\n${ticket}.close`),
    `RangeError: ${dates}\norgs/acme/tickets/17.close`,
  );
  assert.equal(formatErrorText(dates), dates);
  assert.equal(formatErrorText(`MK_PARKED: ${ticket}.close is gone`), "MK_PARKED: orgs/acme/tickets/17.close is gone");
});

test("a stored pattern stays as it is, between the names of keys", () => {
  for (const pattern of [/12.-20/, /^"\/ a.--b$/giu])
    assert.equal(
      formatPaths(`${ticket}.days: ${pattern} -> [ ${pattern}, ref desk/${ticket} ]`),
      `orgs/acme/tickets/17.days: ${pattern} -> [ ${pattern}, ref desk/orgs/acme/tickets/17 ]`,
    );
  assert.equal(formatNames(`/data has ${ticket}, as has /mnt`), "/data has orgs/acme/tickets/17, as has /mnt");
});

test("a key that looks like a stored name is not shown as another key", () => {
  for (const name of [nameOfKey("12.-20")!, nameOfPath(["orgs", "a.--b"])])
    assert.equal(formatNames(`the key ${formatName(name)} wakes`), `the key ${formatName(name)} wakes`);
});

test("a key is found by the text that its caller wrote", () => {
  assert.ok(matchingWord("orgs/acme/tickets/17")(`${ticket}.close`));
  assert.ok(!matchingWord("orgs/acme/tickets/1")(ticket));
});

test("every key can be typed as it is printed, also in front of a path", async () => {
  const unit = fc.oneof(fc.constantFrom(...'ab.-/"\\[ \n\u202e'), fc.string({ unit: "binary", maxLength: 1 }));
  const text = fc.string({ unit, minLength: 1, maxLength: 12 }).filter((each) => each !== "");
  await fc.assert(
    fc.property(text, text, (org, id) => {
      for (const name of [nameOfKey(org)!, nameOfPath(["orgs", org]), nameOfPath(["orgs", org, "tickets", id])]) {
        const texts = serviceTextsIn(`${formatName(name)}.tags["a.b"]`);
        assert.ok(texts.flatMap((each) => storedNamesOf(each)).includes(name), formatName(name));
      }
    }),
    { numRuns: 500 },
  );
});

test("the groups and orders of rows are decoded to the values that were stored", async () => {
  const text = fc.string({ unit: fc.constantFrom(..."a\0\x01\x02\uffff") });
  const number = fc.double({ noNaN: true }).map((each) => each + 0);
  await fc.assert(
    fc.property(fc.array(fc.oneof(text, number, fc.boolean(), fc.constant(null))), (values) => {
      assert.deepEqual(decodeSequence(values.map(encodeSortable).join("")), values);
    }),
  );
});
