/** Goal: a file gives the same rows however it was saved, and a broken or ambiguous one names its line. Method: files are read as the command reads them. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { z } from "zod";
import type { CsvOptions } from "#maceken/cli/import/csv-layout.js";
import { csvSource } from "#maceken/cli/import/csv-rows.js";
import { jsonSource } from "#maceken/cli/import/json-rows.js";
import { SourceText } from "#maceken/cli/import/source-text.js";
import { UrlTemplate } from "#maceken/cli/import/url-template.js";

const folder = mkdtempSync(join(tmpdir(), "maceken-import-"));
after(() => rmSync(folder, { recursive: true }));

interface Reading extends CsvOptions {
  readonly name?: string;
  readonly required?: readonly string[];
  readonly encoding?: string;
}

function read(content: string | Buffer, { name = "rows.csv", required = [], encoding, ...options }: Reading = {}) {
  writeFileSync(join(folder, name), content);
  const text = new SourceText(join(folder, name), encoding);
  try {
    const source = name.includes(".json") ? jsonSource(text, required) : csvSource(text, required, options);
    const rows = [...source.rows()];
    const copy = source.head + rows.map(({ json }) => source.format(json)).join("");
    return {
      values: rows.map(({ json }) => JSON.parse(json)),
      lines: rows.map(({ line }) => line),
      copy,
      warnings: source.warnings?.().join("\n"),
    };
  } finally {
    text[Symbol.dispose]();
  }
}

const people = [
  { org: "acme", id: "007", name: 'Zoë "Z", Jr.; €' },
  { org: "north", id: "1,5", name: "two\nlines" },
  { org: "north", id: "", name: "=1+1" },
];

function saved(delimiter: string, quotesAll = false): string {
  const cell = (text: string): string =>
    quotesAll || /["\n]/.test(text) || text.includes(delimiter[0]!) ? `"${text.replaceAll('"', '""')}"` : text;
  return [Object.keys(people[0]!), ...people.map(Object.values)]
    .map((row) => `${row.map(cell).join(delimiter)}\n`)
    .join("");
}

test("every way to save a table gives the same rows, and so does a copy of them", () => {
  const titles = ["Members\n", "Members, March 2026\n\n", '"Members" of 5" teams\n', "Members\nExported: today\n\n"];
  const texts = [",", ";", "\t", "|"].flatMap((delimiter) => {
    const text = saved(delimiter);
    const padding = delimiter.repeat(2);
    return [
      text,
      saved(delimiter, true),
      saved(`${delimiter} `),
      text.trimEnd(),
      text.replaceAll("\n", "\r\n"),
      text.replaceAll("\n", "\r"),
      text.replace("\n", "\r\n"),
      `sep=${delimiter}\r\n${text}`,
      `\n \n${text.replace("\n", `\n\n${padding}\n`)}\n\n`,
      `Members${padding}\n${padding}\n${text}`,
      `From${delimiter}the office\n\n${text}`,
      text.replace(/(?<!two)\n/g, `${delimiter}\n`),
      ...titles.map((title) => title + text),
    ];
  });
  const text = saved(";");
  const wide = Buffer.from(`\ufeff${text}`, "utf16le");
  const encoded = [`\ufeff${text}`, wide, Buffer.from(wide).swap16()];
  for (const content of [...texts, ...encoded])
    for (const required of [[], ["org"]]) {
      const { values, copy } = read(content, { required });
      assert.deepEqual(values, people, JSON.stringify(String(content)));
      assert.deepEqual(read(copy, { required }).values, people, copy);
    }
  assert.deepEqual(read(Buffer.from("a,b\n\xe9,\x80\n", "latin1"), { encoding: "windows-1252" }).values, [
    { a: "é", b: "€" },
  ]);
});

test("a named encoding is read as the Encoding Standard says, and UTF-16 without a mark needs its name", () => {
  for (const [encoding, hex, title] of [
    ["windows-949", "8c63bee7b2e1", "똠양꿍"],
    ["big5-hkscs", "8862", "\u00ca\u0304"],
    ["shift_jis", "93fa967b", "日本"],
    ["gb18030", "95328236", "𠀀"],
  ] as const) {
    const bytes = Buffer.concat([Buffer.from("id,title\r\n1,"), Buffer.from(hex, "hex"), Buffer.from("\r\n")]);
    assert.deepEqual(read(bytes, { encoding }).values, [{ id: "1", title }]);
  }
  const little = Buffer.from("id,title\n1,lamp\n", "utf16le");
  for (const [encoding, bytes] of [
    ["utf-16le", little],
    ["utf-16be", Buffer.from(little).swap16()],
  ] as const) {
    assert.deepEqual(read(bytes, { encoding }).values, [{ id: "1", title: "lamp" }]);
    for (const options of [{}, { encoding: "windows-1252" }])
      assert.throws(() => read(bytes, options), { code: "MK_IMPORT_INVALID", remedy: /--encoding utf-16le/ });
  }
});

test("the guide's schema leaves an empty cell empty, and refuses a cell that is no whole number", () => {
  const guide = readFileSync("docs/guide/sql-export-import.md", "utf8");
  const schema = new Function("z", `return ${/`(z\.object\(.*?)`/.exec(guide)![1]}`)(z) as z.ZodType<{
    minutes?: number;
  }>;
  const parsed = ["15", "0", "", " ", "12E3"].map((minutes) => schema.safeParse({ title: "lamp", minutes }));
  assert.deepEqual(
    parsed.map(({ data }) => (data === undefined ? "refused" : data.minutes)),
    [15, 0, undefined, "refused", "refused"],
  );
});

test("odd tables keep their cells", () => {
  const cases: readonly (readonly [string, Reading, object[]])[] = [
    ['size,n\n5" disk, x \n', {}, [{ size: '5" disk', n: " x " }]],
    ["mail\na@b\nc;d\ne\n", {}, [{ mail: "a@b" }, { mail: "c;d" }, { mail: "e" }]],
    ["People\n\nmail\na@b\n", { required: ["mail"] }, [{ mail: "a@b" }]],
    [
      "a;b\n1,5;2,5\n3,5;4,5\n",
      {},
      [
        { a: "1,5", b: "2,5" },
        { a: "3,5", b: "4,5" },
      ],
    ],
    ["a,b\n", {}, []],
    ['Date, Net Amount, \n"1/2/2010","1,5",\n', {}, [{ Date: "1/2/2010", "Net Amount": "1,5" }]],
    // Programs receive these names since 0.7.0.
    ['id, "name"\n1,x\n', { headerLine: 1 }, [{ id: "1", '"name"': "x" }]],
    ['id, "name"\n1,x\n', { required: ["id"] }, [{ id: "1", '"name"': "x" }]],
    ['id,a, "name"\n1,2,x\n', {}, [{ id: "1", a: "2", '"name"': "x" }]],
    ['a, b, c\n1,"x, y", 3\n', {}, [{ a: "1", b: "x, y", c: "3" }]],
    ["a,b;c\n1,2;3\n", { delimiter: ";" }, [{ "a,b": "1,2", c: "3" }]],
    ["2025,2026\n1,2\n", { headerLine: 1 }, [{ 2025: "1", 2026: "2" }]],
    ["__proto__,b\n1,2\n", {}, [JSON.parse('{"__proto__":"1","b":"2"}')]],
  ];
  for (const [text, options, rows] of cases) assert.deepEqual(read(text, options).values, rows, text);
});

test("a refusal or a warning names the option with which the file is read as it was meant", () => {
  const options: Readonly<Record<string, Reading>> = {
    "--quote none": { quote: "none" },
    "--quote double": { quote: "double" },
    "--escapes": { hasEscapes: true },
    "--null '\\N'": { nullText: "\\N" },
    "--quote backslash": { quote: "backslash" },
    "--columns a,b,c": { columns: ["a", "b"] },
    "--columns a,b,c --header-line 1": { columns: ["a", "b"], headerLine: 1 },
    "--first-row 3": { firstRow: 3 },
    "--first-row 5": { firstRow: 5 },
    "--strip-apostrophes": { stripsApostrophes: true },
    "--skip-unnamed": { skipsUnnamed: true },
    "--skip-last 1": { skipLast: 1 },
    "--skip-last 2": { skipLast: 2 },
    "--skip-repeated-headers": { skipsRepeatedHeaders: true },
    "--fill-rows": { fillsRows: true },
  };
  const cases: readonly (readonly [option: string, text: string, ...cells: (string | null)[]])[] = [
    ["--quote none", 'a\tb\nx\t"p\ny\tq"\n', "x", '"p', "y", 'q"'],
    ["--quote none", 'a|b\n"x|p\n\ny|q"\n', '"x', "p", "y", 'q"'],
    ["--quote none", 'a\tb\n"x\tp"\n', '"x', 'p"'],
    ["--quote none", 'a\tb\n"x" y\tp\n', '"x" y', "p"],
    ["--quote none", 'a\tb\nx\t"p\n', "x", '"p'],
    ["--quote double", 'a\tb\nx\t"p\ny\tq"\n', "x", "p\ny\tq"],
    ["--escapes", 'a\tb\n"x"\t\\N\n\\\\N\t\\303\\xbc\n', '"x"', null, "\\N", "ü"],
    ["--escapes", "a\tb\nx\\r\\ny\tp\\tq\n", "x\r\ny", "p\tq"],
    ["--escapes", "a\tb\nx\\\ny\tp\\\tq\\\\\n\\.\n", "x\ny", "p\tq\\"],
    ["--null '\\N'", 'a,b\n"x,""y",\\N\n"\\N",D:\\tmp\n', 'x,"y', null, "\\N", "D:\\tmp"],
    ["--quote backslash", 'a,b\n"5\\" disk","D:\\x\\\\"\n', '5" disk', "D:\\x\\"],
    ["--columns a,b,c", "1;x\n2;y\n", "1", "x", "2", "y"],
    ["--columns a,b,c", "Glider,G1A\nJet,J22\n", "Glider", "G1A", "Jet", "J22"],
    ["--columns a,b,c", "Al,al@a.org\nBo,b.o@b.org\n", "Al", "al@a.org", "Bo", "b.o@b.org"],
    ["--columns a,b,c --header-line 1", "Tag,Tag\nx,y\n", "x", "y"],
    ["--first-row 3", "a,b\n,kg\nx,1\ny,2\n", "x", "1", "y", "2"],
    ["--first-row 5", `a,b\n"Why\nnot",How\n{'ImportId':'a'},{'ImportId':'b'}\nx,y\n`, "x", "y"],
    ["--strip-apostrophes", "a,b\n'+1555,'tis\n' =1,'@x\n", "+1555", "'tis", " =1", "@x"],
    ["--skip-last 1", "a,b\nx,1\nTotal,1\n\n,\n", "x", "1"],
    ["--skip-last 1", "a;b\nx;1;\ny;2;\nSaldo;3\n", "x", "1", "y", "2"],
    ["--skip-last 1", "a;b\nx;1;\n;Total;1\n", "x", "1"],
    ["--skip-last 1", "a;b;\nx;1\ny;2\nEnd\n", "x", "1", "y", "2"],
    ["--skip-last 2", "a,b\nx,1\ny,2\nTotal,3,EUR\n\nPrinted today\n", "x", "1", "y", "2"],
    ["--skip-repeated-headers", "a,b\nx,1\n\ufeffa,b\ny,2\n", "x", "1", "y", "2"],
    ["--skip-repeated-headers", "a,b\nx,1,\na,b\ny,2,\n", "x", "1", "y", "2"],
    ["--skip-repeated-headers", "a, b\nx,1\nA,B\ny,2\n", "x", "1", "y", "2"],
    ["--skip-unnamed", "a,,b,\nx,1,p,2\n", "x", "p"],
    ["--fill-rows", "Stock\na;b\nx;p\ny\n", "x", "p", "y", ""],
    ["--fill-rows", "a;b\nx\ny\n", "x", "", "y", ""],
    ["--fill-rows", "a,b\nx\ny\nz\n", "x", "", "y", "", "z", ""],
  ];
  for (const [option, text, ...cells] of cases) {
    let said: string;
    try {
      said = read(text).warnings!;
    } catch (error) {
      said = (error as { remedy: string }).remedy;
    }
    assert.ok(said.includes(option), `${text}: ${said}`);
    const { values, copy } = read(text, options[option]);
    assert.deepEqual(values.flatMap(Object.values), cells, text);
    assert.deepEqual(read(copy, { ...options[option], name: copy[0] === "{" ? "a.jsonl" : "a.csv" }).values, values);
  }
});

test("skipped rows are reported, and --skip-last is not advised for a row in the middle", () => {
  for (const count of [2, 99, 100, 40_000]) {
    const text = `${`a;b\n${"x;1;\n".repeat(count)}`.repeat(2)}Total;9\n`;
    const { values, warnings } = read(text, { skipLast: 1, skipsRepeatedHeaders: true });
    assert.equal(values.length, 2 * count);
    assert.match(warnings!, new RegExp(`^line ${count + 2} repeats .*\nline ${2 * count + 3} is left out`));
  }
  assert.throws(() => read("a,b\nx,1\nTotal\ny,2\n"), { remedy: /^(?!.*--skip-last)/ });
});

test("a table below other lines gets the advice --header-line, and never one that drops its rows", () => {
  for (const [balances, rows] of [
    [2, 8],
    [2, 40],
    [12, 2],
    [3, 1],
  ] as const)
    for (const title of ["", "\nTransactions\n"]) {
      const above =
        Array.from({ length: balances }, (_, i) => `Balance ${"abcdefghijkl"[i]},Savings ${i}\n`).join("") + title;
      const text = `${above}Date,Text,Amount\n${"2026-03-01,Shop,1.50\n".repeat(rows)}`;
      const headerLine = above.split("\n").length;
      assert.throws(
        () => read(text),
        { remedy: new RegExp(`^(?!.*--skip-last).*--header-line (?:${headerLine}|N)`) },
        text,
      );
      assert.equal(read(text, { headerLine }).values.length, rows);
    }
  assert.throws(() => read("a,b\nx,1\none\ntwo\nthree\n"), { remedy: /^(?!.*--skip-last).*--header-line N/ });
});

test("--escapes is advised only for the text format, and warns of what that format would not have", () => {
  for (const text of ["a,b\nD:\\tmp,\\N\n", "a\tb\nD:\\Tmp\t\\N\n", "a|b\nD:\\2026|\\N\n", 'a,b\n"\\N",\\N\n']) {
    assert.doesNotMatch(read(text).warnings!, /--escapes/, text);
    assert.match(read(text, { hasEscapes: true }).warnings!, /^line 2 has a backslash that may be no escape/, text);
  }
  const cases: readonly (readonly [string, Reading, string])[] = [
    ["a\tb\nD:\\\\x\\n\t\\N\n", { hasEscapes: true }, "D:\\x\n"],
    ['a,b\n"x,y",\\N\n', { hasEscapes: true }, "x,y"],
    ['a,b\n"\\"x\\",\\n",\\N\n', { hasEscapes: true, quote: "backslash" }, '"x",\n'],
    ["a,b\nx,\n", { nullText: "" }, "x"],
  ];
  for (const [text, options, a] of cases) {
    const { values, warnings } = read(text, options);
    assert.deepEqual([values, warnings], [[{ a, b: null }], ""], text);
  }
});

test("--columns and --first-row neither send a header nor drop a row unasked", () => {
  const columns = ["id", "tag"];
  assert.throws(() => read("ID,Label\n1,x\n", { columns }), /line 1: .* may be a header/);
  assert.throws(() => read("1;x;y\n", { columns }), /3 cells, but --columns has 2/);
  assert.throws(() => read("a,b\n1,x\n", { firstRow: 1 }), /not above/);
  assert.throws(() => read('a,b\n"1,x\n2,y\n', { firstRow: 3 }), /line 2: a quote/);
  assert.throws(() => read("Stock\n1,x\n", { columns }), { remedy: /--first-row/ });
  for (const text of ["1,x,\n", "1, x\n"]) assert.deepEqual(read(text, { columns }).values, [{ id: "1", tag: "x" }]);
  const long = `id;tag\n${"1;a long text in every row\n".repeat(20_000)}2;y\n`;
  for (const options of [{ columns }, {}])
    assert.deepEqual(read(long, { ...options, firstRow: 20_002 }).values, [{ id: "2", tag: "y" }]);
});

test("a closing report, a blank text and a stripped apostrophe are pointed out", () => {
  for (const footer of ["(2 rows affected)", "(2 Zeilen)", "2 rows selected."]) {
    const text = `a,b\nx,1\ny,2\n\n${footer}\n`;
    assert.throws(() => read(text), { remedy: /^(?!.*--fill-rows).*Remove it/ });
    assert.match(read(text, { fillsRows: true }).warnings!, /^line 5 looks like a report/);
  }
  assert.match(read('a\nx\n""\n\ny\n').warnings!, /^line 3 has only a blank text.*1 row in all/);
  assert.match(read("a\n'=B2\n", { stripsApostrophes: true }).warnings!, /^line 2 loses an apostrophe/);
});

test("a quoted cell whose lines look like rows gets only a tab file refused", () => {
  const text = 'a|b\nx|"p\ny|q"\n';
  const { values, warnings } = read(text);
  assert.deepEqual(values, [{ a: "x", b: "p\ny|q" }]);
  assert.match(warnings!, /^line 2 .*--quote none/);
  assert.throws(() => read(text.replaceAll("|", "\t")), /line 2: two quotes/);
});

test("the index of pandas and R is left out with a note", () => {
  for (const text of [",a,b\n0,x,p\n", '"","a","b"\n"1","x","p"\n', ",a\n0,x\n", ";a\n0;x\n"])
    for (const required of [[], ["a"]]) {
      const { values, warnings } = read(text, { required });
      assert.deepEqual(values, [text.includes("b") ? { a: "x", b: "p" } : { a: "x" }], text);
      assert.match(warnings!, /^line 2 .* without a name/);
    }
});

test("a byte order mark hides no second header, and stays only within a cell", () => {
  for (const file of ["a,b\nx,p\n", '"a","b"\nx,p\n', "a\nx\n", `a,b\nx,${"p".repeat(70_000)}\n`])
    for (const encoding of ["utf8", "utf16le"] as const)
      assert.throws(() => read(Buffer.from(`\ufeff${file}`.repeat(2), encoding)), /line 3: the header is repeated/);
  assert.deepEqual(read('a,b\n\ufeff"x,y","p\n\ufeffq"\n').values, [{ a: "x,y", b: "p\n\ufeffq" }]);
});

test("rows that may be totals or headers are sent with a warning", () => {
  const warningsOf = (rows: string): string => read(`shop;cents\nx;1\n${rows}\n`).warnings!;
  for (const rows of [
    "Gesamtergebnis;1.247,00",
    "Total général;4",
    "Transactions Total;$4",
    "Summe;4,00 EUR",
    "x Total;1\ny;2",
  ])
    assert.match(warningsOf(rows), /^line 3 looks like totals/, rows);
  assert.match(warningsOf("Cents;Shop"), /^line 3 looks like another header/);
  for (const rows of ["Summer;4", "Total;none", "Total Recall;4\ny;2", "C:\\new;'a"])
    assert.equal(warningsOf(rows), "");
});

test("rows and their lines are right across chunks", () => {
  const rows = Array.from({ length: 9_000 }, (_, i) => ({
    id: String(i),
    note: `ü\n"${"x".repeat(i === 50 ? 400_000 : i % 40)}`,
  }));
  const text = `id,note\n${rows.map(({ id, note }) => `${id},"${note.replace('"', '""')}"\n`).join("")}`.replaceAll(
    "\n",
    "\r\n",
  );
  const { values, lines } = read(text);
  assert.deepEqual(values, rows);
  assert.deepEqual(
    lines,
    rows.map((_, i) => 2 + 2 * i),
  );
  assert.throws(() => read(`${text}1,"open\n2,b\n`), /line 18002: a quote opens a cell/);
  assert.throws(
    () => read(Buffer.concat([Buffer.from(`${text}1,a\r\n`), Buffer.from([0xe9, 10])])),
    /line 18003: the text is not UTF-8/,
  );
  assert.deepEqual(read(JSON.stringify(rows, null, 1), { name: "rows.json" }).values, rows);
});

test("JSON is read as an array or as lines, whatever the file is called", () => {
  const rows = [{ org: "a", note: '}"\\', items: [{ n: 1 }] }, { org: 7 }];
  const lines = rows.map((row) => JSON.stringify(row));
  for (const text of [JSON.stringify(rows), `\ufeff${JSON.stringify(rows, null, "\t")}\r\n`, lines.join("\r\n\r\n")])
    for (const name of ["rows.json", "rows.jsonl"]) {
      const { values, copy } = read(text, { name, required: ["org"] });
      assert.deepEqual(values, rows);
      assert.deepEqual(
        copy
          .trimEnd()
          .split("\n")
          .map((line) => JSON.parse(line)),
        rows,
      );
    }
});

test("a broken or ambiguous file names the line and the cause", () => {
  const json = { name: "rows.json" };
  const cases: readonly (readonly [string | Buffer, RegExp, Reading?])[] = [
    ["", /line 1: the file has no header/],
    ["a,b\n1,2\n3\n", /line 3: the row has 1 cell,/],
    ["a,b\n1,2\n3,4,\n", /line 3: the row has 3 cells/],
    ["a,b\n1,2,3\n4,5,6\n", /line 2: the row has 3 cells/],
    ["a;b\n1;2\n3;4;5\n6;7\n", /line 3: the row has 3 cells/],
    ['a,b\n1,"x"y\n2,"z"\n', /line 2: a quoted cell has a quote/],
    ["shop,cents\nx,1\ny,2\nTotal,3\n", /line 4: the last row looks like totals/],
    ["a;b\nx;1;\ny;2;\nTotal;3\n", /line 4: the row looks like totals, and has 2 cells, but the first row has 3/],
    ["x;1;\ny;2;\nTotal;3\n", /line 3: the row looks like totals/, { columns: ["a", "b"] }],
    ['a,b\nx,1\n"y,2\nTotal,3\n', /line 3: a quote opens/, { skipLast: 1 }],
    ["Acme Ltd, Main Street, Leeds, Yorkshire, England\ndate,payee,memo,amount,balance\n1/2,x,y,3,4\n", /sentence/],
    ["Sales, March\nshop,cents\nx,1\nshop,cents\ny,2\n", /line 1: .*sentence/],
    ['"a", "b"\nx,1\n', /line 1: .*sentence/],
    ["Sales, March\nshop,2026\nx,1\n", /line 1: .*sentence/],
    ["a,b,a\n1,2,3\n", /line 1: two columns are called "a"/],
    ["a,,c\n1,2,3\n", /line 2: column 2 has a value/],
    ["a,b\n1,2\na,b\n", /line 3: the header is repeated/],
    ["a,b;c\n1,2;3\n", /line 1: the columns may be separated by commas or by semicolons/],
    ["acme,17\nnorth,18\n", /line 1: .*"17" looks like a value/],
    ["Sales, March\nshop,cents\nx,1\n", /line 1: .*sentence/],
    ["name\nSmith, John\nDoe, Jane\n", /line 2: .*sentence/],
    ["Org,id\nacme,1\n", /line 1: the URL has \{org\}, but the header has only "Org", "id"/, { required: ["org"] }],
    [Buffer.from("a,b\n1,2\n\xe9,3\n", "latin1"), /line 3: the text is not UTF-8/],
    ["PK\x03\x04", /workbook/],
    ['[{"a":1},\n{"a":2},\n]', /line 3: "\]" stands in the place of another row/, json],
    ['[{"a":1},\n{"a":2}', /line 2: the file ends before/, json],
    ['{"a":1}\n{"a":2\n{"a":3}\n', /line 2: the row is not closed/, json],
    ['[{"a":1},\n{\n"a":1,,}]', /line 3: the row is not valid JSON/, json],
    ["[1]", /line 1: "1\]" stands/, json],
    ['{"rows":[{"a":1}]}', /may have the rows in "rows"/, json],
    ['[{"a":1}]', /no row has this field/, { ...json, required: ["constructor"] }],
  ];
  for (const [content, message, options] of cases)
    assert.throws(() => read(content, options), { code: "MK_IMPORT_INVALID", message }, String(content));
});

test("no value changes the path of the URL", () => {
  const url = new UrlTemplate("http://localhost:8080/orgs/{org}/add?from={the file}");
  assert.equal(url.fill(["a/../b?#%2e ü", 7]), "/orgs/a%2F..%2Fb%3F%23%252e%20%C3%BC/add?from=7");
  for (const value of ["", " ", ".", "..", null, undefined, [], 2 ** 53, "\ud800"])
    assert.match(url.refusal([value, "x"])!, /^\{org\} is /);
  for (const text of [
    "h/a/b",
    "http://{h}/a/b",
    "http://h/orgs/:org/add",
    "http://h/orgs//add",
    "http://h/{a/b",
    "http://u:p@h/a/b",
  ])
    assert.throws(() => new UrlTemplate(text), { code: "MK_USAGE" }, text);
});
