/** A project that the packed `maceken new --with product` has made, with links to this tree's packages in place of an installation. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { installedProject, packInto, writeFiles } from "../lib/consumer-project.ts";
import { codeBlocks, modules, readDocument } from "../lib/markdown.ts";

export const productPackages: readonly string[] = [
  "@types",
  "better-auth",
  "esbuild",
  "react",
  "react-dom",
  "typescript",
  "zod",
];

/** Returns the project's folder, which is below `root`. Its page is built. */
export function productProject(root: string): string {
  installedProject(root, packInto(root), productPackages);
  const command = ["node_modules/maceken/bin/maceken.js", "new", "lending", "--with", "product"];
  execFileSync(process.execPath, command, { cwd: root });
  renameSync(join(root, "node_modules"), join(root, "lending/node_modules"));
  buildPage(join(root, "lending"));
  return join(root, "lending");
}

export function buildPage(project: string): void {
  execFileSync("npm", ["run", "build"], { cwd: project, env: userEnvironment });
}

/** Replaces a text that the file has exactly once. */
export function edit(project: string, file: string, from: string, to: string): void {
  const pieces = readFileSync(join(project, file), "utf8").split(from);
  assert.equal(pieces.length, 2, `${file} has this once: ${from}`);
  writeFiles(project, { [file]: pieces.join(to) });
}

/** Does what a section of a document says: saves its modules, and applies its diffs, whose hunks begin with `@@ FILE`. */
export function followSection(project: string, document: string, heading: string): void {
  const section = readDocument(document)
    .split(/^#+ /m)
    .find((each) => each.startsWith(`${heading}\n`));
  assert.ok(section !== undefined, heading);
  for (const [name, { text }] of modules(section)) writeFiles(project, { [name]: text });
  const diffs = codeBlocks(section).filter(({ language }) => language === "diff");
  for (const hunk of diffs.flatMap(({ text }) => text.split(/^@@ /m).slice(1))) {
    const [head, ...lines] = hunk.trimEnd().split("\n");
    const without = (sign: string): string =>
      lines
        .filter((line) => line[0] !== sign)
        .map((line) => line.slice(1))
        .join("\n");
    edit(project, head!.split(",")[0]!, without("+"), without("-"));
  }
}

/** Adds the effect `pay` and the file of the class `Invoice`, which only docs/product.md has. */
export function addPayments(project: string): void {
  const blocks = codeBlocks(readDocument("docs/product.md"));
  const blockWith = (words: string): string => blocks.find(({ text }) => text.includes(words))!.text;
  writeFiles(project, { "pay.ts": blockWith("const pay"), "invoice.ts": blockWith("class Invoice") });
  edit(
    project,
    "effects.ts",
    "export const effects = {",
    'import { pay } from "./pay.ts";\nexport const effects = { pay,',
  );
}

/** Without the variables by which the test runner would reach into the project's processes. */
export const userEnvironment: NodeJS.ProcessEnv = {
  ...process.env,
  NODE_OPTIONS: undefined,
  NODE_TEST_CONTEXT: undefined,
  NODE_ENV: undefined,
  MAIL_URL: undefined,
  BETTER_AUTH_TELEMETRY: "0",
};
