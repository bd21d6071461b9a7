// The site for language models, as llmstxt.org describes it: an index, whose links lead to the pages as plain Markdown.
import { posix } from "node:path";
import { pagesBySection, readText, titleOf } from "./pages.mjs";

const firstPages = new Map([
  [
    "docs/guide/teams.md",
    "one page that is enough to build, test and deploy workflows between the apps of several teams",
  ],
  ["docs/product.md", "one page that is enough to build, test and deploy a multi-tenant product"],
]);
/** The reference lists the error codes, and the internals are for contributors. */
const omitted = ["Error codes", "Internals"];
const optional = ["Tutorial", "Examples"];

const plainText = (markdown) => markdown.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1").replaceAll("**", "");

/** What the tables of these index pages say about each page. A row has the links in one of its two cells, and the description in the other. */
function descriptionsIn(indexes) {
  const descriptions = new Map();
  for (const index of indexes)
    for (const [, left, right] of readText(index).matchAll(/^\| ([^|]+) \| ([^|]+) \|$/gm)) {
      const [links, description] = left.startsWith("[") ? [left, right] : [right, left];
      for (const [, target] of links.matchAll(/\]\(([^)#]+)\)/g)) {
        const path = posix.join(posix.dirname(index), target);
        if (!descriptions.has(path)) descriptions.set(path, plainText(description));
      }
    }
  return descriptions;
}

/** The first sentence of a page's first paragraph. */
function openingOf(path) {
  const prose = readText(path).replace(/^(`{3,})[^]*?^\1/gm, "");
  const [paragraph] = /^[A-Za-z`*[].*$/m.exec(prose) ?? [""];
  return plainText(paragraph).split(/(?<=[.?]) (?=[A-Z`])/)[0];
}

/** The text of llms.txt for a site at the path `base`. */
export function llmsText(base) {
  const descriptions = new Map([...descriptionsIn(["docs/README.md", "docs/recipes/README.md"]), ...firstPages]);
  const linkTo = (path) => `- [${titleOf(path)}](${base}${path}): ${descriptions.get(path) ?? openingOf(path)}`;
  const section = (title, paths) => `## ${title}\n\n${paths.map(linkTo).join("\n")}`;
  const sections = pagesBySection();
  const [summary] = /^[A-Z].+$/m.exec(readText("README.md"));
  const blocks = [
    "# MaceKen",
    `> ${summary}`,
    "An installed package has the pages of its own version in `node_modules/maceken/docs`.",
    section("Read first", [...firstPages.keys()]),
  ];
  for (const [title, paths] of sections) {
    const others = paths.filter((path) => !firstPages.has(path));
    if (!omitted.includes(title) && !optional.includes(title)) blocks.push(section(title, others));
  }
  const optionalPages = optional.flatMap((title) => sections.get(title));
  return `${[...blocks, section("Optional", optionalPages)].join("\n\n")}\n`;
}
