/**
 * Answers a selection by brute force, as the manual describes it. It imports nothing of MaceKen, and has no tokenizer: a table gives the words
 * of each text and the terms of each search.
 */
import type { Selection } from "./program.ts";

/** The fields of a key that the list for selections shows. */
export interface Searchable {
  readonly path: string;
  readonly value: number;
  readonly topic: number;
}

/** What a key returns as `text` for each topic, and the words of each element. */
export const topics: readonly { readonly text: string | null | (string | undefined)[]; readonly words: string[] }[] = [
  { text: "Printer in Zürich", words: ["printer in zurich"] },
  { text: ["print", undefined, "in Zurich, Straße 7"], words: ["print", "in zurich strasse 7"] },
  { text: "STRASSE: reprint, print; PRINT!", words: ["strasse reprint print print"] },
  { text: null, words: [] },
  { text: "INV-2024-17 印刷機", words: ["inv 2024 17 印 刷 機"] },
  { text: ["print in 2024", "inv 170"], words: ["print in 2024", "inv 170"] },
];

/** The terms of each search. A star makes the last word a prefix. Null takes all rows. */
export const searches: Readonly<Record<string, readonly string[] | null>> = {
  " ": null,
  "*?": [],
  print: ["print*"],
  '"print"': ["print"],
  '"print in"': ["print in"],
  'ZÜR "straße': ["zur*", "strasse*"],
  "inv-2024-1": ["inv 2024 1*"],
  "17 in": ["17*", "in*"],
  "INV2024-017 pr\u02bcint": ["inv 2024 17", "print*"],
  "۲۰۲۴": ["2024*"],
  "印刷 rint": ["印 刷*", "rint*"],
};

/** Some keys have different rows in their two groups. */
export const valueIn = (group: number, { value, topic }: Omit<Searchable, "path">): number =>
  topic % 4 === 1 ? value + group : value;
/** A key with an odd topic is in both groups. */
export const groupsOf = ({ value, topic }: Omit<Searchable, "path">): number[] =>
  topic % 2 === 1 ? [0, 1] : [value % 2];
/** Adding these with `+` gives a result that depends on their order. */
export const summandOf = (value: number): number => [value / 10, 2 ** 60, -(2 ** 60)][value % 3]!;

/** `keys` must be in the order of their paths. The result has the form of that in services.ts. */
export function judgeSelection(keys: readonly Searchable[], selection: Selection): unknown {
  const { groups, from = -Infinity, below = Infinity, hidden, search = " ", anyTerm, limit, offset = 0 } = selection;
  const terms = searches[search] ?? null;
  const inRange = keys
    .filter(({ value }) => from <= value % 5 && value % 5 < below)
    .sort((a, b) => (a.value % 5) - (b.value % 5))
    .flatMap((key) => {
      const selected = groupsOf(key).filter((group) => groups.includes(group));
      const values = new Set(selected.map((group) => valueIn(group, key)));
      return Array.from(values, (value) => ({ ...key, value }));
    });
  const matches = inRange.filter((key) => {
    const found = terms?.filter((term) => frequencyOf(term, key) > 0).length;
    const isFound = terms === null || (found! > 0 && (anyTerm === true || found === terms.length));
    return isFound && key.value % 4 !== hidden;
  });
  const pathsOf = (rows: readonly Searchable[]): string[] => rows.slice(0, limit).map(({ path }) => path);
  switch (selection.ask) {
    case "count":
      return matches.length;
    case "sum":
      return exactSum(matches);
    case "sumBy":
      return [false, true].flatMap((by) => {
        const rows = matches.filter(({ value }) => value > 5 === by);
        return rows.length === 0 ? [] : { by, count: rows.length, sum: exactSum(rows) };
      });
    case "best": {
      const scores = new Map(matches.map((key) => [key, scoreOf(key, terms ?? [], inRange)]));
      // A search has at most two terms, so `anyTerm` makes no difference here.
      const wholeTerms = (key: Searchable): number =>
        (terms ?? []).filter((term) => frequencyOf(term.replace("*", ""), key) > 0).length;
      return pathsOf(matches.sort((a, b) => wholeTerms(b) - wholeTerms(a) || scores.get(b)! - scores.get(a)!));
    }
    case "pages": {
      const rest = (selection.reverse ? matches.reverse() : matches).slice(offset);
      return rest.length > limit ? [pathsOf(rest), pathsOf(rest.slice(limit))] : [pathsOf(rest)];
    }
  }
}

function frequencyOf(term: string, { topic }: Searchable): number {
  const wanted = term.replace("*", "");
  let frequency = 0;
  for (const words of topics[topic]!.words.map((element) => element.split(" ")))
    for (const start of words.keys()) {
      const phrase = words.slice(start, start + wanted.split(" ").length).join(" ");
      if (phrase === wanted) frequency += 1;
      else if (term.endsWith("*") && phrase.startsWith(wanted)) frequency += 0.5;
    }
  return frequency;
}

/** BM25 in Lucene's form. The length of a text is that of its words in UTF-8, with the spaces around them. */
function scoreOf(key: Searchable, terms: readonly string[], all: readonly Searchable[]): number {
  const lengthOf = ({ topic }: Searchable): number => Buffer.byteLength(topics[topic]!.words.join("  ")) + 3;
  const meanLength = all.reduce((sum, each) => sum + lengthOf(each), 0) / all.length;
  let score = 0;
  for (const term of terms) {
    const holders = all.filter((each) => frequencyOf(term, each) > 0).length;
    const frequency = frequencyOf(term, key);
    const idf = Math.log(1 + (all.length - holders + 0.5) / (holders + 0.5));
    score += (idf * frequency) / (frequency + 1.2 * (0.25 + (0.75 * lengthOf(key)) / meanLength));
  }
  return score;
}

function exactSum(keys: readonly Searchable[]): number {
  const scale = 2 ** 70;
  return Number(keys.reduce((sum, { value }) => sum + BigInt(summandOf(value) * scale), 0n)) / scale;
}
