// Builds the site: `npm run site -- [--base /PATH/]`. It collects the repository's pages, the files that they link to, and
// the docstrings as Markdown in site/build, from which VitePress makes the site in build/site/PATH.
import { cpSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, posix, resolve } from "node:path";
import { parseArgs } from "node:util";
import { build } from "vitepress";
import { writeDocstrings } from "./docstrings.mjs";
import { llmsText } from "./llms.mjs";
import { pagesBySection, readText, repository, titleOf, withLinks } from "./pages.mjs";

const { values: options } = parseArgs({ options: { base: { type: "string", default: "/" } } });
const base = posix.join("/", options.base, "/");
const outDir = resolve(repository, `build/site${base}`);
const collected = resolve(repository, "site/build");

rmSync(collected, { recursive: true, force: true });
const docstrings = await writeDocstrings(resolve(collected, "api"));
const pages = new Map();
const files = new Set();
for (const path of [...pagesBySection().values()].flat()) collect(path);
write("index.md", frontPage());
await build(resolve(repository, "site"), { base, outDir });
// The files keep the paths that they have in the repository, so the links in the plain Markdown work too.
for (const path of files) cpSync(resolve(repository, path), resolve(outDir, path));
writeFileSync(resolve(outDir, "llms.txt"), llmsText(base));
console.log(`To look at the site: npx vite preview --outDir build/site${base} --base ${base}`);

function write(page, markdown) {
  mkdirSync(dirname(resolve(collected, page)), { recursive: true });
  writeFileSync(resolve(collected, page), markdown);
}

/**
 * Adds a file of the repository to the site, with all that it links to, and returns its address there. Source files and folders get
 * pages too, because a server would offer the files as downloads, and the folders not at all.
 */
function collect(path) {
  const isFolder = statSync(resolve(repository, path)).isDirectory();
  if (!isFolder) files.add(path);
  if (/\.(?:png|svg|webp)$/.test(path)) return void cpSync(resolve(repository, path), resolve(collected, path));
  if (!pages.has(path)) {
    const page = isFolder ? `${path}/index.md` : path.replace(/(?<!\.md)$/, ".md");
    pages.set(path, `/${page}`);
    let markdown = isFolder ? folderPage(path) : page === path ? readText(path) : sourcePage(path);
    markdown = withLinks(page, markdown.replace(/^<!--.*-->$/gm, ""), collect);
    write(page, path === "docs/reference/api.md" ? withLinksToDocstrings(markdown) : markdown);
  }
  return pages.get(path);
}

function folderPage(path) {
  const items = readdirSync(resolve(repository, path))
    .filter((name) => /\.(?:md|ts)$/.test(name))
    .map((name) => `- [${name.endsWith(".md") ? titleOf(`${path}/${name}`) : name}](${name})`);
  return `---\nsearch: false\n---\n# ${path}\n\n${items.join("\n")}\n`;
}

function sourcePage(path) {
  const [, ending = "text"] = /\.(\w+)$/.exec(path) ?? [];
  // Units of systemd and settings of PostgreSQL are highlighted as INI files.
  const language = { service: "ini", conf: "ini", mjs: "js", cjs: "js" }[ending] ?? ending;
  const fence = "`".repeat(5);
  return `---\nsearch: false\naside: false\n---\n# ${path}\n\n${fence}${language}\n${readText(path)}\n${fence}\n`;
}

function withLinksToDocstrings(listOfNames) {
  let entry;
  const places = /^## (.+)$|(?<=^\| )`(\w+)`(?= \| \w+ \|)|`(\w+)`(?<=^Supporting types.*)/gm;
  return listOfNames.replace(places, (text, heading, name, supportingType) => {
    entry = heading ?? entry;
    const page = docstrings.get(`${entry} ${name ?? supportingType}`);
    return page === undefined ? text : `[${text}](/api/${page})`;
  });
}

/** The README gives the front page its first paragraph and its first TypeScript sample, which the tests compile. */
function frontPage() {
  const readme = readText("README.md");
  const [description] = /^[A-Z].+$/m.exec(readme);
  const [sample] = /^```ts\n[^]*?^```$/m.exec(readme);
  const settings = { layout: "FrontPage", description: description.replaceAll("`", ""), introduction: description };
  return `---\n${JSON.stringify({ ...settings, search: false, sidebar: false })}\n---\n${sample}\n`;
}
