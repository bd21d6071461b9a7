/**
 * What programs can import from the package: every exported name of every entry, with its members and their docstrings, read from the
 * declarations that the package publishes. Says nothing about whether they are good.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import ts from "typescript-javascript";

const repository = fileURLToPath(new URL("../..", import.meta.url));

export interface PublicMember {
  readonly name: string;
  readonly text: string;
}

export interface PublicName {
  readonly name: string;
  readonly kind: "class" | "function" | "interface" | "type" | "constant";
  /** The docstring without its tags. */
  readonly text: string;
  readonly examples: readonly string[];
  /** Marked with `@group`: a type that programs meet, but need not name. */
  readonly group: string | undefined;
  /** The file that declares it, relative to the repository. */
  readonly file: string;
  readonly members: readonly PublicMember[];
}

export interface Entry {
  /** As programs import it, such as `maceken/testing`. */
  readonly name: string;
  /** What its source says about it at the top. */
  readonly text: string;
  readonly names: readonly PublicName[];
}

export function publicEntries(): Entry[] {
  const { exports } = JSON.parse(readFileSync(`${repository}/package.json`, "utf8")) as {
    exports: Record<string, { readonly types?: string }>;
  };
  const files = Object.entries(exports).flatMap(([path, { types }]) =>
    types === undefined ? [] : [{ name: `maceken${path.slice(1)}`, file: `${repository}/${types.slice(2)}` }],
  );
  const program = ts.createProgram(
    files.map(({ file }) => file),
    {
      module: ts.ModuleKind.NodeNext,
      moduleResolution: ts.ModuleResolutionKind.NodeNext,
      noLib: true,
      types: [],
      skipLibCheck: true,
    },
  );
  const checker = program.getTypeChecker();
  return files.map(({ name, file }) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(file)!);
    const names = module === undefined ? [] : checker.getExportsOfModule(module);
    return {
      name,
      text: headerOf(file),
      names: names.filter((each) => each.name !== "default").map((each) => describe(each, checker)),
    };
  });
}

/** The first comment of the source of a declaration file, as one line. */
function headerOf(declarations: string): string {
  const source = readFileSync(declarations.replace("/dist/", "/src/").replace(".d.ts", ".ts"), "utf8");
  const [, header = ""] = /^\/\*\*([^]*?)\*\//.exec(source) ?? [];
  return header.replaceAll(/\s*\n \* ?/g, " ").trim();
}

function describe(exported: ts.Symbol, checker: ts.TypeChecker): PublicName {
  const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
  const tags = symbol.getJsDocTags(checker);
  const textOf = (tag: ts.JSDocTagInfo): string => ts.displayPartsToString(tag.text);
  const declaration = symbol.declarations![0]!;
  return {
    name: exported.name,
    kind: kindOf(symbol),
    text: ts.displayPartsToString(symbol.getDocumentationComment(checker)),
    examples: tags.filter((tag) => tag.name === "example").map(textOf),
    group: tags.filter((tag) => tag.name === "group").map(textOf)[0],
    file: declaration.getSourceFile().fileName.slice(repository.length),
    members: membersOf(symbol, checker),
  };
}

function kindOf({ flags }: ts.Symbol): PublicName["kind"] {
  if (flags & ts.SymbolFlags.Class) return "class";
  if (flags & ts.SymbolFlags.Function) return "function";
  if (flags & ts.SymbolFlags.Interface) return "interface";
  return flags & ts.SymbolFlags.TypeAlias ? "type" : "constant";
}

function membersOf(symbol: ts.Symbol, checker: ts.TypeChecker): PublicMember[] {
  if (!(symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface))) return [];
  // A deprecated member is only tolerated, so the reference does not offer it.
  const own = [...(symbol.members?.values() ?? []), ...(symbol.exports?.values() ?? [])].filter(
    (member) => !member.getJsDocTags(checker).some(({ name }) => name === "deprecated"),
  );
  // The options of a node are inherited from the rows of a table.
  const rows = checker
    .getPropertiesOfType(checker.getDeclaredTypeOfSymbol(symbol))
    .filter(({ declarations }) => declarations?.[0] !== undefined && isRow(declarations[0]));
  return [...own, ...rows].filter(isPublic).map((member) => ({
    name: member.name,
    text: ts.displayPartsToString(member.getDocumentationComment(checker)),
  }));
}

function isRow({ parent }: ts.Declaration): boolean {
  return ts.isTypeLiteralNode(parent) && ts.isVariableDeclaration(parent.parent);
}

function isPublic(member: ts.Symbol): boolean {
  const declaration = member.declarations?.[0];
  // Brands, constructors and #private fields have names of the compiler's own.
  if (declaration === undefined || /^(?:__|#)/.test(member.name) || member.flags & ts.SymbolFlags.TypeParameter)
    return false;
  const hidden = ts.ModifierFlags.Private | ts.ModifierFlags.Protected;
  return !(ts.getCombinedModifierFlags(declaration) & hidden);
}
