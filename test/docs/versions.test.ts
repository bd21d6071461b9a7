/** Goal: every place that names the version of this tree says the same, and each release that is kept for tests is described. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { releases } from "../fixtures/releases.ts";
import { repository } from "../lib/consumer-project.ts";
import { documents, readDocument } from "../lib/markdown.ts";

const read = (file: string) => JSON.parse(readFileSync(join(repository, file), "utf8"));
const { version } = read("package.json") as { version: string };

test("packages, the lock file, new projects and documents have this version", () => {
  const lock = read("package-lock.json");
  assert.deepEqual([lock.version, lock.packages[""].version], [version, version]);
  assert.equal(read("create-maceken/package.json").version, version);
  assert.equal(read("create-maceken/template/package.json").dependencies.maceken, `^${version}`);
  const tarballs = documents().flatMap((name) => readDocument(name).match(/maceken-\d[\d.]*\.tgz/g) ?? []);
  assert.deepEqual([...new Set(tarballs)], [`maceken-${version}.tgz`]);
});

test("the changes begin with this version, and each release is there and in the contributors' table", () => {
  const sections = [...readDocument("CHANGELOG.md").matchAll(/^## (.*)$/gm)].map(([, title]) => title);
  const released = releases().map((release) => release.version);
  assert.deepEqual(sections, [...new Set([...released, version])].reverse());
  for (const release of releases())
    assert.ok(
      readDocument("docs/internals/releases.md").includes(`\n| ${release.version} | ${release.commit} |`),
      release.version,
    );
});
