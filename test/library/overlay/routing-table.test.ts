/** Goal: a routing table knows a way to every beginning of a key that any node it was told of has. Method: random nodes, against comparing all. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ref } from "maceken";
import { keyOf, RoutingTable, sharedDigits, type Place } from "maceken/services";
import fc from "../../lib/fast-check.ts";

const place = (name: string): Place => ({ key: keyOf(name), ref: ref<object>(`${name}/overlay`) });

test("leads to a node with more digits in common whenever there is one, and rows are of use to who is asked for them", async () => {
  await fc.assert(
    fc.property(
      fc.uniqueArray(fc.integer({ min: 0, max: 999 }), { minLength: 1, maxLength: 60 }),
      fc.array(fc.integer({ min: 0, max: 60 })),
      (numbers, leaving) => {
        const [own, ...others] = numbers.map((number) => place(`n${number}`));
        const table = new RoutingTable(own!.key);
        for (const other of [own!, ...others]) table.add(other);
        const gone = new Set(leaving.flatMap((at) => others[at]?.key ?? []));
        for (const key of gone) table.remove(key);
        const left = others.filter(({ key }) => !gone.has(key));
        for (const each of left) table.add(each);
        assert.ok(table.places.every(({ key }) => key !== own!.key && !gone.has(key)));
        for (const key of numbers.map((number) => keyOf(`key ${number}`))) {
          const common = sharedDigits(own!.key, key);
          const next = table.towards(key);
          assert.equal(
            next !== undefined,
            left.some((each) => sharedDigits(each.key, key) > common),
          );
          if (next !== undefined) assert.ok(sharedDigits(next.key, key) > common);
          const row = table.row(key);
          assert.equal(
            row.length,
            new Set(left.filter((each) => sharedDigits(each.key, own!.key) === common).map((each) => each.key[common]))
              .size,
          );
          for (const each of row) assert.ok(sharedDigits(each.key, key) >= common);
        }
      },
    ),
  );
});
