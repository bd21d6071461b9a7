// Turns the docstrings of everything that the package exports into Markdown pages, with TypeDoc.
import { existsSync } from "node:fs";
import { posix, resolve } from "node:path";
import { Application, Comment, Converter, normalizePath, PageEvent, ReflectionKind, TypeScript } from "typedoc";
import { load as markdownPlugin } from "typedoc-plugin-markdown";
import { entryNames, readText, repository } from "./pages.mjs";

const absolute = (path) => normalizePath(resolve(repository, path));

/** Writes the pages into `folder`, and returns the path of each page within it by "ENTRY NAME". */
export async function writeDocstrings(folder) {
  const { exports } = JSON.parse(readText("package.json"));
  // A name belongs to the first entry that exports it.
  const entries = new Map(entryNames.map((name) => [absolute(exports[name.replace("maceken", ".")].types), name]));
  const app = await Application.bootstrapWithPlugins(
    {
      name: "Docstrings",
      entryPoints: [...entries.keys()],
      plugin: [markdownPlugin],
      out: folder,
      readme: "none",
      // `npm run types` checks the declarations.
      skipErrorChecking: true,
      disableSources: true,
      excludePrivate: true,
      excludeProtected: true,
      excludeExternals: true,
      sort: ["source-order"],
      groupOrder: ["Functions", "Classes", "Variables", "Interfaces", "Type Aliases", "Supporting types", "References"],
      validation: { notExported: false },
      logLevel: "Warn",
      hidePageHeader: true,
      useCodeBlocks: true,
      expandObjects: true,
      expandParameters: true,
      indexFormat: "table",
      parametersFormat: "table",
    },
    [],
  );
  app.options.setCompilerOptions([...entries.keys()], {
    module: TypeScript.ModuleKind.NodeNext,
    target: TypeScript.ScriptTarget.ES2023,
    strict: true,
    skipLibCheck: true,
    types: ["node"],
    typeRoots: [absolute("node_modules/@types")],
  });

  // An entry is named as programs import it, and described by the first comment of its source.
  app.converter.on(Converter.EVENT_CREATE_DECLARATION, (_, reflection) => {
    if (!reflection.kindOf(ReflectionKind.Module)) return;
    const file = normalizePath(reflection.project.getSymbolIdFromReflection(reflection).fileName);
    reflection.name = entries.get(file);
    const source = posix.relative(absolute("dist"), file).replace(".d.ts", ".ts");
    const [, header] = /^\/\*\*([^]*?)\*\//.exec(readText(`src/${source}`));
    reflection.comment = new Comment([{ kind: "text", text: header.replaceAll(/^ \* ?/gm, "").trim() }]);
  });

  const paths = new Map();
  app.renderer.on(PageEvent.END, (page) => {
    paths.set(`${page.model.parent?.name} ${page.model.name}`, page.url);
    page.contents = withLinksToErrors(simplified(page.contents, page.model.name));
    // An entry's page only repeats what the pages of its names say.
    if (page.url.endsWith("README.md")) page.contents = `---\nsearch: false\n---\n${page.contents}`;
  });

  const project = await app.convert();
  if (project !== undefined) {
    app.validate(project);
    await app.generateOutputs(project);
  }
  if (app.logger.hasErrors() || app.logger.hasWarnings()) throw new Error("TypeDoc has reported problems.");
  return paths;
}

/** The parts of one docstring get labels instead of headings, so that the outline and the search show only names. */
function simplified(markdown, name) {
  const labels =
    "Examples?|(?:Type )?Parameters|Returns|Extends|Inherited from|Implementation of|Overrides|\\w+ Signature";
  return markdown
    .replace(/^# .+$/m, `# ${name}`)
    .replace(new RegExp(`^#+ (${labels})$`, "gm"), "**$1**")
    .replace(/<a id="[^"]*"><\/a> ?|^\*\*\*$/gm, "");
}

/** Links each error code outside of samples to its page. */
function withLinksToErrors(markdown) {
  return markdown.replace(/^```[^]*?^```|(`?)\b(MK_[A-Z_]+)\b\1|`[^`\n]*`/gm, (text, _, code) =>
    code !== undefined && existsSync(absolute(`docs/errors/${code}.md`)) ? `[${text}](/docs/errors/${code}.md)` : text,
  );
}
