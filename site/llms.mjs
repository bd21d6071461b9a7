// The site for language models, as llmstxt.org describes it: an index, whose links lead to the pages as plain Markdown.
import { pagesBySection, readText, titleOf } from "./pages.mjs";

const firstPage = "docs/product.md";
/** The reference lists the error codes, and the internals are for contributors. */
const omitted = ["Error codes", "Internals"];
const optional = ["Tutorial", "Examples"];

/** The text of llms.txt for a site at the path `base`. */
export function llmsText(base) {
  const linkTo = (path) => `- [${titleOf(path)}](${base}${path})`;
  const section = (title, paths) => `## ${title}\n\n${paths.map(linkTo).join("\n")}`;
  const sections = pagesBySection();
  const [summary] = /^[A-Z].+$/m.exec(readText("README.md"));
  const blocks = [
    "# MaceKen",
    `> ${summary}`,
    "An installed package has the pages of its own version in `node_modules/maceken/docs`.",
    `${section("Read first", [firstPage])}: one page that is enough to build, test and deploy a multi-tenant product`,
  ];
  for (const [title, paths] of sections) {
    const others = paths.filter((path) => path !== firstPage);
    if (!omitted.includes(title) && !optional.includes(title)) blocks.push(section(title, others));
  }
  const optionalPages = optional.flatMap((title) => sections.get(title));
  return `${[...blocks, section("Optional", optionalPages)].join("\n\n")}\n`;
}
