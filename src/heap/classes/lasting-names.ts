/**
 * Finds names under which nothing should be stored, because another version of the program may give them to other
 * classes and fields, which would then get these objects' content. Names that a minifier has chosen are refused.
 * Classes of a module that share a name are distinguished by their order, and the operator gets a note.
 */
import { isInNext, nextRemedy } from "../../base/compile-remedy.ts";
import { MaceKenError } from "../../base/error.ts";
import type { ClassRecord } from "./class-record.ts";
import { isClassName } from "./class-registry.ts";

/** Names of the class and its private members that will not last, as a minifier has chosen them. */
function minifiedNames(record: ClassRecord): readonly string[] {
  const names = record.info?.minified ?? [];
  return record.hasOwnName ? names.filter((name) => name.startsWith("#")) : names;
}

export function hasLastingNames(record: ClassRecord): boolean {
  return record.chain.every((each) => minifiedNames(each).length === 0);
}

/** Errors: MK_VALUE_NOT_PERSISTENT. */
export function requireLastingNames(record: ClassRecord): void {
  for (const each of record.chain) {
    const names = minifiedNames(each);
    if (names.length === 0) continue;
    const fields = names.filter((name) => name.startsWith("#"));
    const what = fields.length === names.length ? `private members (${fields.join(", ")})` : "name";
    throw new MaceKenError(
      "MK_VALUE_NOT_PERSISTENT",
      `the class ${each.name} was minified, and the next build may give its ${what} to others`,
      {
        remedy: isInNext()
          ? nextRemedy
          : 'Let the bundler write a source map beside the bundle (esbuild, Vite, Rolldown: `sourcemap: true`; webpack: `devtool: "source-map"`), which has the real names; or do not minify names; or build with MaceKen\'s plugin. A class without private members can have a `static persistentName` instead.',
        details: { class: each.name, names },
      },
    );
  }
}

/**
 * Returns the note that is printed when the first object of a class is stored. Undefined if its module has no other
 * class of this name.
 */
export function noteOfTwin({ name, compiledName }: ClassRecord): string | undefined {
  const [first = "", number] = compiledName.split("~");
  if (name !== compiledName || (number === undefined && !isClassName(`${first}~2`))) return undefined;
  const [module, className] = first.split("#");
  return `${module} has several classes called ${className}. Their stored objects are told apart by the order of the classes in the file, so another one there could get them. Give each a \`static persistentName\``;
}
