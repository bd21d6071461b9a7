/** Goal: a language model can choose its pages from llms.txt. Method: the text is made without building the site. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { repository } from "../lib/consumer-project.ts";

const { llmsText } = (await import(pathToFileURL(join(repository, "site/llms.mjs")).href)) as {
  llmsText(base: string): string;
};
const text = llmsText("/");
const entries = text.split("\n").filter((line) => line.startsWith("- "));

test("both starting pages are to be read first, and are listed once", () => {
  assert.match(text, /^## Read first\n\n- .*\(\/docs\/guide\/teams\.md\).*\n- .*\(\/docs\/product\.md\).*\n\n/m);
  assert.equal(entries.filter((line) => /\(\/docs\/(?:guide\/teams|product)\.md\)/.test(line)).length, 2);
});

test("every link has a description, which is that of the index if it has one", () => {
  assert.ok(entries.length > 50);
  assert.deepEqual(
    entries.filter((line) => !/\.md\): \S+ \S/.test(line)),
    [],
  );
  assert.ok(entries.includes("- [Timers](/docs/guide/timers.md): do something later, or on a cron schedule"));
});
