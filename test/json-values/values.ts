/** Values that parsed JSON can hold, and that a program may pass on from a request without looking at them. */
const nested = (open: string, close: string, depth: number): string => `${open.repeat(depth)}1${close.repeat(depth)}`;

/** As text, because `JSON.stringify` cannot write all of them. None is an address, so no option leads to another host. */
export const jsonTexts: Readonly<Record<string, string>> = {
  null: "null",
  true: "true",
  false: "false",
  zero: "0",
  "minus zero": "-0",
  "a whole number": "17",
  "a negative number": "-1",
  "a fraction": "1.5",
  "a tiny number": "5e-324",
  "a number beyond 32 bits": "4294967296",
  "a huge number": "1e308",
  infinity: "1e999",
  "minus infinity": "-1e999",
  "an empty string": '""',
  "a word": '"word"',
  digits: '"17"',
  "the name of the prototype": '"__proto__"',
  "the name of an inherited method": '"toString"',
  "the name of the constructor": '"constructor"',
  "a lone surrogate": '"a\\ud800"',
  "a NUL": '"a\\u0000b"',
  "a line break": '"a\\r\\nb"',
  "the separator of paths": '"orgs.--a.--"',
  "the name of the node's own service": '"#keys"',
  "a string of 513 characters": `"${"ü".repeat(513)}"`,
  "a very long string": `"${"x".repeat(50_000)}"`,
  "an empty array": "[]",
  "an array of a word": '["word"]',
  "an array of null": "[null]",
  "an empty object": "{}",
  "an own __proto__": '{"__proto__":{"id":"a","code":1}}',
  "an own toString": '{"toString":1,"valueOf":1}',
  "an array of an own toString": '[{"toString":1}]',
  "an own then": '{"then":1}',
  "an own toJSON and constructor": '{"toJSON":1,"constructor":null}',
  "an own length": '{"length":1e9}',
  "the fields of an error": '{"name":1,"message":{"toString":1},"stack":[],"code":{},"cause":null,"errors":[1]}',
  "arrays nested 60 deep": nested("[", "]", 60),
  "arrays nested 10,000 deep": nested("[", "]", 10_000),
  "objects nested 10,000 deep": nested('{"a":', "}", 10_000),
};

/** The values that most code stumbles over. */
export const fewTexts: Readonly<Record<string, string>> = Object.fromEntries(
  ["null", "a whole number", "an own toString"].map((sort) => [sort, jsonTexts[sort]!]),
);

/** Gives a value to one function or option. It may return, or throw an error with a code. */
export type Use<Target> = (value: any, target: Target, text: string) => unknown;

export type Uses<Target> = Readonly<Record<string, Use<Target>>>;
