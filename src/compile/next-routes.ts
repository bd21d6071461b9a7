/**
 * Next.js answers every error of a route handler with 500, and has no hook to change that. So the loader wraps the
 * handlers that a route exports, and an error of a call becomes its status (node/clients/call-errors.ts). All original
 * text keeps its line and column, so its source map stays right.
 */
import { parseSync } from "oxc-parser";
import { namesIn, type Node } from "./text/ast.ts";
import { isDependency } from "./text/module-format.ts";

const methods: ReadonlySet<string> = new Set(["GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS"]);

/** Only errors of our clients have both members. */
const wrapper =
  'const __answering=(h)=>typeof h!=="function"?h:async(...a)=>{try{return await h(...a)}catch(e){if(typeof e?.getResponse==="function"&&"expose" in e)return e.getResponse();throw e}};';

/** Returns other modules unchanged, and those that Next.js will refuse. */
export function withAnsweredErrors(filename: string, code: string): string {
  if (!/[\\/]app[\\/](?:.*[\\/])?route\.[jt]sx?$/.test(filename) || isDependency(filename)) return code;
  const { program, errors } = parseSync(filename, code, filename.endsWith(".ts") ? {} : { lang: "tsx" });
  if (errors.length > 0) return code;
  let text = code;
  let added = "";
  const statements = program.body as unknown as Node[];
  const named = new Set<string>();
  for (const statement of statements) {
    if (statement.type !== "ExportNamedDeclaration" || statement["exportKind"] === "type") continue;
    const exported = exportsOf(statement);
    for (const [, name] of exported) named.add(name);
    if (!exported.some(([, name]) => methods.has(name))) continue;
    const end: number = statement["declaration"]?.start ?? statement.end;
    text = text.slice(0, statement.start) + text.slice(statement.start, end).replace(/[^\r\n]/g, " ") + text.slice(end);
    // The signature of an overloaded function: its body follows.
    if (statement["declaration"]?.type === "TSDeclareFunction") continue;
    const from: Node | null = statement["source"];
    for (const [local, name] of exported) {
      const value = from === null ? local : `__from_${name}`;
      if (from !== null) added += `import {${local} as ${value}} from ${from["raw"]};`;
      if (methods.has(name)) added += `const __${name}=__answering(${value});export {__${name} as ${name}};`;
      else added += `export {${value} as ${name}};`;
    }
  }
  added += starredHandlers(statements, named);
  return added === "" ? code : `${text}\n;${wrapper}${added}\n`;
}

/**
 * Wraps the handlers that come from `export * from`. Their names are only known when the route runs, so every method that
 * it does not export by name is exported here, which takes precedence. Next.js treats one that is undefined as absent.
 */
function starredHandlers(statements: readonly Node[], named: ReadonlySet<string>): string {
  const sources = statements
    .filter((each) => each.type === "ExportAllDeclaration" && each["exportKind"] !== "type" && !each["exported"])
    .map((each): string => each["source"].raw);
  if (sources.length === 0) return "";
  const imports = sources.map((source, i) => `import * as __all${i} from ${source};`);
  // Bundlers refuse `__all0.PUT` if the module has no such export.
  const find = `const __starred=(n)=>[${sources.map((_, i) => `__all${i}`)}].find((m)=>m[n])?.[n];`;
  const handlers = [...methods]
    .filter((name) => !named.has(name))
    .map((name) => `const __${name}=__answering(__starred("${name}"));export {__${name} as ${name}};`);
  return [...imports, find, ...handlers].join("");
}

function exportsOf(statement: Node): (readonly [local: string, name: string])[] {
  const declaration: Node | null = statement["declaration"];
  if (declaration === null)
    return (statement["specifiers"] as Node[])
      .filter((each) => each["exportKind"] !== "type")
      .map((each) => [each["local"].name, each["exported"].name]);
  const declared: Node[] = declaration["declarations"] ?? [declaration];
  return declared.flatMap((each) => namesIn(each["id"])).map((id) => [id["name"], id["name"]]);
}
