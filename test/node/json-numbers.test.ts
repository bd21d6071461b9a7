/**
 * Goal: no number of a JSON body arrives as another one, and none that arrives as it was sent is refused. Method: the scan on written
 * cases and on random ones: doubles as JavaScript and other languages write them, and decimal numbers that no double is.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { findChangedNumber } from "#maceken/node/http/json-arguments.js";
import fc from "../lib/fast-check.ts";
import { json, post, startEdge } from "./http-harness.ts";

const isTaken = (number: string): boolean => findChangedNumber(`[${number}]`) === undefined;

test("numbers that a double holds, or prints as they were sent, are taken", () => {
  const numbers = [
    "0.1",
    "-0",
    "-0.0",
    "0e999",
    "0.000000000000000000000000",
    "9007199254740992",
    "-9007199254740991",
    "1000000000000000000000000",
    "1e300",
    "5e-324",
    "1.7976931348623157e308",
    "0.30000000000000004",
    "0.10000000000000001",
    "0.1000000000000000055511151231257827",
    "1.50000000000000000000000000000000000",
    "1E+0000000000000000001",
    "4.9406564584124654e-324",
  ];
  for (const number of numbers) assert.ok(isTaken(number), number);
});

test("numbers that would become others are found: identifiers, money, what is too large or too small", () => {
  const numbers = [
    "9007199254740993",
    "-9007199254740993",
    "175928847299117063",
    "72057594037927936",
    "12345678901234567.89",
    "900719925474099.31",
    "0.123456789012345678901",
    "1e400",
    "-1e400",
    "1e-400",
    `1${"0".repeat(400)}`,
    `1e1${"0".repeat(400)}`,
  ];
  for (const number of numbers) assert.ok(!isTaken(number), number);
});

const double = fc.double({ noNaN: true, noDefaultInfinity: true });

test("every double passes as JavaScript writes it, and with 17 digits and more, as other languages do", async () => {
  await fc.assert(
    fc.property(double, fc.integer({ min: 17, max: 40 }), (value, digits) => {
      assert.ok(isTaken(JSON.stringify(value)));
      assert.ok(isTaken(value.toExponential(digits - 1)));
    }),
    { numRuns: 5_000 },
  );
});

test("what is taken comes back as it was sent: whole numbers to the last digit, amounts to the last cent", async () => {
  await fc.assert(
    fc.property(fc.bigInt({ min: -(2n ** 69n), max: 2n ** 69n }), (value) => {
      const written = String(value);
      assert.equal(isTaken(written), String(Number(written)) === written);
    }),
    { numRuns: 5_000 },
  );
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: 2 ** 46 - 1 }), fc.integer({ min: 0, max: 99 }), (whole, cents) => {
      assert.ok(isTaken(`${whole}.${String(cents).padStart(2, "0")}`));
    }),
    { numRuns: 1_000 },
  );
});

test("the place is told by its path, past strings that look like numbers and quotes", () => {
  const body = `["\\\\", "12345678901234567890\\"", {"1e999": [true, null, -1e2], "a \\"b\\"": {"id": [[], {}, 12345678901234567890 ]}}]`;
  assert.doesNotThrow(() => JSON.parse(body));
  assert.deepEqual(findChangedNumber(body), {
    text: "12345678901234567890",
    value: 12345678901234567000,
    path: [2, 'a "b"', "id", 2],
  });
  assert.equal(findChangedNumber(JSON.stringify(["1e400", { "9007199254740993": "9007199254740993" }])), undefined);
});

test("a body with such a number is 400 with the path and what to do, and submits nothing", async () => {
  const edge = await startEdge();
  const { status, body } = await post(edge, "/bank/pay", '["anna", {"lines": [{"amount": 12345678901234567.89}]}]');
  assert.deepEqual(
    [status, body.code, body.message, body.details],
    [
      400,
      "MK_ARGUMENTS_INVALID",
      "arguments[1].lines[0].amount: 12345678901234567.89 would arrive as 12345678901234568",
      [
        {
          argument: 1,
          path: ["lines", "0", "amount"],
          message: "12345678901234567.89 would arrive as 12345678901234568",
        },
      ],
    ],
  );
  assert.match(body.remedy, /as a string/);
  assert.equal(edge.submitted.length, 0);
  assert.equal((await post(edge, "/bank/pay", '["12345678901234567.89"]')).status, 200);
});

test("long runs of digits, zeros and backslashes are read in one pass", () => {
  const started = process.cpuUsage();
  for (const number of ["1".repeat(1_000_000), `1${"0".repeat(1_000_000)}1`, `0.${"0".repeat(1_000_000)}1`])
    assert.ok(!isTaken(number));
  assert.ok(isTaken(`"${"\\\\".repeat(1_000_000)}",${"1234567890123456,".repeat(100_000)}1`));
  assert.ok(process.cpuUsage(started).user < 5_000_000);
});

test("a byte-order mark before the JSON is skipped, one", async () => {
  const edge = await startEdge();
  const answer = await post(edge, "/s/m", '\ufeff["ü"]', json);
  assert.deepEqual([answer.status, answer.body], [200, ["ü"]]);
  for (const body of ["\ufeff\ufeff[]", "[\ufeff]", "\ufeff"])
    assert.equal((await post(edge, "/s/m", body)).status, 400);
});
