// Which files of the repository are pages of the site, and the order in which one needs them. A new page needs no entry here: its folder decides
// where it stands, and within a folder come first the pages that docs/README.md or the folder's own README.md names, in their order.
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { posix, resolve } from "node:path";
import { fileURLToPath } from "node:url";

export const repository = resolve(fileURLToPath(new URL("..", import.meta.url)));

/** Of the paths that a file begins with, the longest decides. */
const sections = {
  Start: ["README.md", "docs/", "docs/guide/when-to-use.md"],
  Learn: ["docs/learn/"],
  Guide: ["docs/guide/"],
  Recipes: ["docs/recipes/"],
  Operate: ["running", "deploying", "upgrades", "data", "replicated-log", "parts", "troubleshooting"].map(
    (page) => `docs/guide/${page}.md`,
  ),
  Reference: ["docs/reference/", "docs/settings.md"],
  "Error codes": ["docs/errors/"],
  Examples: ["examples/"],
  Changes: ["CHANGELOG.md"],
  Internals: ["ARCHITECTURE.md", "CONTRIBUTING.md", "docs/internals/", "docs/benchmarks/", "docs/paper/"],
};

export const readText = (path) => readFileSync(resolve(repository, path), "utf8");

/** The first heading of a page, without Markdown's marks. */
export const titleOf = (path) =>
  (/^# (.+)$/m.exec(readText(path))?.[1] ?? path).replaceAll("`", "").replace(/\[([^\]]*)\]\([^)]*\)/g, "$1");

/** What a page links to in the repository, without anchors. */
function linkedFrom(path) {
  const prose = readText(path)
    .replace(/^```[^]*?^```/gm, "")
    .replace(/`[^`\n]*`/g, "");
  return [...prose.matchAll(/\]\(([^)\s]+)\)/g)]
    .map(([, target]) => target.split("#")[0])
    .filter((target) => target !== "" && !/^[a-z]+:/.test(target))
    .map((target) => posix.join(posix.dirname(path), target).replace(/\/$/, ""));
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

/**
 * Pages for the sources and folders that `pages` link to: a server would offer the files as downloads, and the folders not at all. By path, as Markdown.
 */
export function linkedSources(pages) {
  const sources = new Map();
  for (const path of new Set(pages.flatMap(linkedFrom))) {
    const file = resolve(repository, path);
    if (pages.includes(path) || !existsSync(file)) continue;
    if (statSync(file).isDirectory()) sources.set(path, folderPage(path));
    else if (path.endsWith(".md")) sources.set(path, readText(path));
    else if (!/\.(?:png|svg)$/.test(path)) sources.set(path, sourcePage(path));
  }
  return sources;
}

function folderPage(path) {
  const names = readdirSync(resolve(repository, path)).filter((name) => /\.(?:md|ts)$/.test(name));
  const items = names.map((name) => {
    const title = name.endsWith(".md") ? titleOf(`${path}/${name}`) : name;
    return `- [${title}](${posix.basename(path)}/${name})`;
  });
  return `# ${path}\n\n${items.join("\n")}\n`;
}

function sourcePage(path) {
  const [, ending = "text"] = /\.(\w+)$/.exec(path) ?? [];
  // Units of systemd and settings of PostgreSQL.
  const language = ["service", "conf"].includes(ending) ? "ini" : ending;
  return `# ${path}\n\n\`\`\`\`\`${language}\n${readText(path)}\n\`\`\`\`\`\n`;
}
