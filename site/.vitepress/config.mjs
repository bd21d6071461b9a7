// The settings of VitePress. `npm run site` first collects the pages in site/build: see build.mjs.
import { readFileSync } from "node:fs";
import { defineConfig } from "vitepress";
import { entryNames, pagesBySection, titleOf } from "../pages.mjs";
import { search } from "./search.mjs";

const sections = pagesBySection();
const logo = `data:image/svg+xml,${encodeURIComponent(readFileSync(new URL("logo.svg", import.meta.url), "utf8"))}`;

/** The entries of the top bar, each with the sections of its sidebar. */
const areas = {
  Guide: ["Start", "Tutorial", "Guide", "Operate"],
  Recipes: ["Recipes"],
  Examples: ["Examples"],
  Reference: ["Reference", "Docstrings", "Error codes"],
  Internals: ["Internals"],
};

const linkTo = (path) => ({ text: path === "README.md" ? "Get started" : titleOf(path), link: `/${path}` });
const linksOf = (section) =>
  section === "Docstrings"
    ? entryNames.map((name) => ({ text: name, link: `/api/${name}/README.md` }))
    : sections.get(section).map(linkTo);

const sidebar = {};
const nav = Object.entries(areas).map(([text, titles]) => {
  const groups = titles.map((title) => ({ text: title, items: linksOf(title), collapsed: title === "Error codes" }));
  // VitePress repeats a sidebar for each path that has it, so a path is a whole folder wherever that is possible.
  const paths = new Set(groups.flatMap(({ items }) => items.map(({ link }) => folderOrPage(link))));
  for (const path of paths) sidebar[path] = groups;
  const activeMatch = `^(?:${[...paths].map((path) => path.replace(".md", "")).join("|")})`;
  return { text, link: groups[0].items[0].link, activeMatch };
});

// Source files that pages link to get the guide's sidebar.
sidebar["/"] = sidebar["/README.md"];
const listed = new Set(
  Object.values(areas)
    .flat()
    .flatMap(linksOf)
    .map(({ link }) => link),
);

function folderOrPage(link) {
  return /^\/(?:api|examples|docs\/[^/]+)\//.exec(link)?.[0] ?? link;
}

export default defineConfig({
  title: "MaceKen",
  description: "A library for durable services in TypeScript.",
  srcDir: "build",
  cacheDir: "node_modules/.cache",
  head: [["link", { rel: "icon", href: logo }]],
  // The sidebars go into one script, instead of into every page.
  metaChunk: true,
  ignoreDeadLinks: "localhostLinks",
  transformPageData({ relativePath, frontmatter }) {
    if (!listed.has(`/${relativePath}`)) frontmatter.next = false;
  },
  // The search index is one large script, which loads only when somebody searches.
  vite: { build: { chunkSizeWarningLimit: 4000 } },
  markdown: {
    // The pages are written for GitHub. They get its anchors, and nothing in them is HTML or a template of Vue.
    html: false,
    attrs: { disable: true },
    anchor: {
      slugify: (title) =>
        title
          .toLowerCase()
          .replace(/[^\p{L}\p{N} _-]/gu, "")
          .trim()
          .replaceAll(" ", "-"),
    },
    config(markdown) {
      const { render } = markdown;
      markdown.render = (...given) => render.apply(markdown, given).replaceAll("{{", "&#123;&#123;");
    },
    theme: { light: "github-light-default", dark: "github-dark-default" },
  },
  themeConfig: { logo: { src: logo, alt: "" }, nav, sidebar, search, outline: [2, 3] },
});
