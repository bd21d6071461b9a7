// Which files of the repository are pages of the site, and the order in which one needs them. A new page needs no entry here: its folder decides
// where it stands, and within a folder come first the pages that docs/README.md or the folder's own README.md names, in their order.
import { readdirSync, readFileSync } from "node:fs";
import { posix, resolve } from "node:path";
import { fileURLToPath } from "node:url";

export const repository = resolve(fileURLToPath(new URL("..", import.meta.url)));

/** Of the paths that a file begins with, the longest decides. */
const sections = {
  Start: ["README.md", "docs/", "docs/guide/when-to-use.md", "SECURITY.md", "CHANGELOG.md"],
  Tutorial: ["docs/learn/"],
  Guide: ["docs/guide/"],
  Recipes: ["docs/recipes/"],
  Operate: [
    ...["running", "deploying", "upgrades"],
    ...["data", "overload", "replicated-log", "parts", "histories", "troubleshooting"],
  ].map((page) => `docs/guide/${page}.md`),
  Reference: ["docs/reference/", "docs/settings.md"],
  "Error codes": ["docs/errors/"],
  Examples: ["examples/"],
  Internals: ["ARCHITECTURE.md", "CONTRIBUTING.md", "docs/internals/", "docs/benchmarks/", "docs/paper/"],
};

export const readText = (path) => readFileSync(resolve(repository, path), "utf8");

/** The names of the package's entries, such as `maceken/testing`, in the order of the list of public names. */
export const entryNames = Array.from(readText("docs/reference/api.md").matchAll(/^## (.+)$/gm), ([, name]) => name);

/** The first heading of a page, without Markdown's marks. */
export const titleOf = (path) =>
  (/^# (.+)$/m.exec(readText(path))?.[1] ?? path).replaceAll("`", "").replace(/\[([^\]]*)\]\([^)]*\)/g, "$1");

/** Replaces the target of each relative link outside of code. `replace` gets the target's path in the repository. */
export function withLinks(path, markdown, replace) {
  return markdown.replace(/^(`{3,})[^]*?^\1|`[^`\n]*`|(?<=\]\()(?![a-z]+:)([^)\s#]+)/gm, (text, _, target) =>
    target === undefined ? text : (replace(posix.join(posix.dirname(path), target).replace(/\/$/, "")) ?? text),
  );
}

function linkedFrom(path) {
  const targets = [];
  withLinks(path, readText(path), (target) => void targets.push(target));
  return targets;
}

/** The pages of each section, in order. */
export function pagesBySection() {
  const below = ["docs", "examples"].flatMap((folder) =>
    readdirSync(resolve(repository, folder), { recursive: true }).map((name) => posix.join(folder, name)),
  );
  const indexes = ["docs/README.md", ...below.filter((name) => /^docs\/\w+\/README\.md$/.test(name))];
  const mentioned = indexes.flatMap((index) => [index, ...linkedFrom(index)]);
  const rank = (path) =>
    path === "README.md" ? -1 : (mentioned.indexOf(path) + mentioned.length + 1) % (mentioned.length + 1);
  const all = [...readdirSync(repository), ...below]
    .filter((name) => name.endsWith(".md") && !name.includes("node_modules"))
    .sort((a, b) => rank(a) - rank(b) || (a < b ? -1 : 1));
  const starts = Object.entries(sections).flatMap(([title, paths]) => paths.map((path) => ({ title, path })));
  const sectionOf = (page) =>
    starts.filter(({ path }) => page.startsWith(path)).sort((a, b) => b.path.length - a.path.length)[0]?.title;
  return new Map(Object.keys(sections).map((title) => [title, all.filter((page) => sectionOf(page) === title)]));
}
