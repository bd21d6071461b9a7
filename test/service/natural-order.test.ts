/** Goal: `naturalOrder` sorts names as people expect, and its results never change. Method: sorted samples, and pinned keys. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { naturalOrder } from "maceken";

const ascending = [
  ["Apfel", "Äxte", "bohrer", "Ofen", "Öl", "Straßenkarte", "Strauch", "Zange"],
  ["Laptop", "Laptop 2", "laptop 9b", "Laptop 010", "Laptop 11", "Laptop 100", "Laptop A", "Laptops"],
  ["7 Up", "10 Downing Street", "99999999999999999999", "100000000000000000000", "A"],
  ["v1.2", "v1.9", "v1.10", "v2"],
  ["Lodi", "Łódź", "Lublin", "Oslo", "Østfold", "Otta"],
  ["  Anna", '"Bert"', "¿Cómo?", "„Dora“", "Ｅｍｉｌ", "ﬁn", "Fritz"],
  ["Ёж", "Ель", "иск", "Йод", "Кот"],
  ["Άλφα", "βήτα", "Ωμέγα"],
];

for (const names of ascending)
  test(`naturalOrder sorts ${names[0]} to ${names.at(-1)}`, () => {
    for (const [at, name] of names.slice(1).entries())
      assert.ok(naturalOrder(names[at]!) < naturalOrder(name), `${names[at]} comes before ${name}`);
  });

test("naturalOrder gives composed and decomposed letters one place", () => {
  for (const name of ["Äxte", "Йод", "한국", "がく", "Việt"])
    assert.equal(naturalOrder(name.normalize("NFD")), naturalOrder(name));
});

test("naturalOrder keeps a long name within the limit of an order, and refuses what is no string", () => {
  assert.equal(naturalOrder("1 ".repeat(5_000)).length, 1_000);
  assert.throws(() => naturalOrder(undefined as never), { code: "MK_USAGE" });
});

test("the key of each character is the one that releases have stored", () => {
  const hash = createHash("sha256");
  for (let code = 0; code < 0x20000; code++)
    hash.update(`${naturalOrder(`a${String.fromCodePoint(code)}b`)}\n`, "utf16le");
  assert.equal(hash.digest("hex").slice(0, 16), "d5cabfd9b13e303d");
});
