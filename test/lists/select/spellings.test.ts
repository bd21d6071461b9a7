/** Goal: a search finds what people type. Method: examples, and drawn texts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { select } from "maceken";
import { foldedWords } from "#maceken/service/words.js";
import { SearchTerm } from "#maceken/lists/scan/search-term.js";
import { Random } from "../../lib/random.ts";
import { firstSeedOf } from "../../lib/seed.ts";
import { byTag, Shelf } from "./shelf.ts";

const count = (shelf: Shelf, search: string): number => shelf.run(() => select(byTag("t"), { search }).count());

test("the spellings of a word find each other", () => {
  const shelf = new Shelf();
  const spellings = [
    ["OBrien", ...[..."'’‘`´\u02bb\u02bc\u02b9′＇"].map((mark) => `O${mark}Brien`)],
    ["\u02bbohana", "'ohana", "ohana"],
    ["INV0042", "inv-42", "INV42", "inv/042"],
    ["2027-01-05", "2027/1/5"],
    ["05.01.2027", "5.1.2027"],
    ["1'000", "1000"],
    ["1403", "۱۴۰۳", "١٤٠٣", "१४०३", "๑๔๐๓", "１４０３", "𝟙𝟜𝟘𝟛"],
    ["\u0639\u0644\u064a", "\u0639\u0644\u06cc", "\u0639\u0644\u0649"],
    ["\u0645\u0643\u0629", "\u0645\u06a9\u0647", "\u0645\u06a9\u06c1"],
    ["می\u200cروم", "میروم"],
    ["Þórður", "thordur", "thor\u200ddur", "\u200ethor\u2060dur"],
    ["葛\u{e0100}城", "葛城"],
    ["\ufdfa".repeat(900)],
  ];
  for (const alike of spellings)
    for (const text of alike) {
      shelf.fill([{ text }]);
      for (const typed of alike) assert.equal(count(shelf, typed) + count(shelf, `"${typed}"`), 2, `${typed}: ${text}`);
    }
});

test("a text is found at each keystroke, by its pieces, and not by other numbers", () => {
  const shelf = new Shelf();
  const cases: [text: string, found: string[], missed: string[]][] = [
    ["Conan O'Brien's", ["brien", "o brien", '"conan obrien"', '"o brien"'], ["rien", "conanobrien"]],
    ["INV0042 10kg", ["42", "0042", "004", "kg", '"10 kg"'], ["2", "420", "0004", '"4"']],
    ["12.05", ["012.05", '"12,05"'], ["12.5", "12,5", '"12.5"', "12.005", "١٢٫٥", "１２．５", "12.5 12-5"]],
    ["12.5", ['"12.5"'], ['"12.05"', "12.05", "12.0"]],
    ["EUR1.234.567,05 1,012.05", [], ["eur1.234.567,5", "1,012.5", "1.12"]],
    ["An E-Mail on a long T-shirt", ["email", "EMAIL", "tshirt", "e-mail"], ["along", "emai", '"email"', "anemail"]],
    ["email x-rays", ["e-mail", "xrays"], ["em-ail", '"e mail"', "xray"]],
    ["Total: $1,250.00 of 3 000 000", ["1250", "1250.00", "3000000", "1,250"], ["12500", "1251", "125000", "300000"]],
    ["1250.5", ["1,250", "1,250.5", "1.250,5"], ["12,50", "1,251"]],
    ["1042 4200", ["42"], ["042", '"42"', "200"]],
    ["1\ufe0f\u20e3Onboarding \u2139\ufe0fHolidays #\u20e3Tags", ["onboarding", "holidays", "tags"], ["i"]],
    ['Pipe 1/2" to 3/4"', ['3/4" pipe 1/2"'], ["12"]],
  ];
  for (const [text, found, missed] of cases) {
    shelf.fill([{ text }]);
    const keystrokes = text.split("").map((_, at) => text.slice(0, at + 1));
    for (const typed of [...found, ...keystrokes]) assert.equal(count(shelf, typed), 1, typed);
    for (const typed of missed) assert.equal(count(shelf, typed), 0, typed);
  }
});

test("the fast path for ASCII changes no result, and each text finds itself", () => {
  const random = new Random(firstSeedOf(1));
  const pieces = ["a", "aB", "0", "00", "1", "10", "'", "`", "-"];
  const draw = (max: number): string => Array.from({ length: random.below(max) }, () => random.from(pieces)).join("");
  const texts = Array.from({ length: 400 }, (_, at) => draw(at % 2 === 0 ? 6 : 30));
  const all = texts.map((text) => foldedWords(text));
  assert.deepEqual(
    texts.map((text) => foldedWords(`${text}…`)),
    all,
  );
  for (const words of all.filter(Boolean)) assert.ok(new SearchTerm(words).weightIn(` ${words} `, 0) > 0, words);
});

test("whole words rank above beginnings, however long their text is", () => {
  const texts = ["INV-40 Acme", "INV-41 Acme", `INV-4 Acme ${"paid late ".repeat(20)}`].map((text) => ({ text }));
  const shelf = new Shelf().fill(texts);
  for (const filter of [{ search: "inv-4" }, { search: "ac inv-4" }, { search: "inv-4 none", anyTerm: true }])
    assert.deepEqual(
      shelf.run(() => select(byTag("t"), filter).best(1)),
      [2],
      filter.search,
    );
});
