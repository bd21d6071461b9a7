/**
 * Next.js answers every error of a route handler with 500, and has no hook to change that. So the loader wraps the handlers
 * that a route exports, and an error of a call becomes its status (node/clients/call-errors.ts). Each part of the text keeps its
 * line and column, so its source map stays right.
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
  let [text, added] = [code, ""];
  for (const statement of program.body as unknown as Node[]) {
    if (statement.type !== "ExportNamedDeclaration" || statement["exportKind"] === "type") continue;
    const exported = exportsOf(statement);
    if (!exported.some(([, name]) => methods.has(name))) continue;
    const end: number = statement["declaration"]?.start ?? statement.end;
    text = text.slice(0, statement.start) + text.slice(statement.start, end).replace(/[^\r\n]/g, " ") + text.slice(end);
    // The signature of an overloaded function: its body follows.
    if (statement["declaration"]?.type === "TSDeclareFunction") continue;
    const from: Node | null = statement["source"];
    for (const [local, name] of exported) {
      let value = local;
      if (from !== null) added += `import {${local} as ${(value = `__from_${name}`)}} from ${from["raw"]};`;
      if (methods.has(name)) added += `const __${name}=__answering(${value});export {__${name} as ${name}};`;
      else added += `export {${value} as ${name}};`;
    }
  }
  return added === "" ? code : `${text}\n;${wrapper}${added}\n`;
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
