/** `maceken openapi`: describes the messages of an app for generators of clients, and for other tools. */
import { writeFileSync } from "node:fs";
import { parse } from "node:path";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { visibleText } from "../../base/visible-text.ts";
import { describe } from "../../node/openapi/document.ts";
import { classesOfApp } from "../../node/openapi/service-classes.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { loadApp } from "../command/load-app.ts";
import { printJson } from "../command/output.ts";

export const command: CommandSpec = {
  name: "openapi",
  summary: "describe an app's messages as OpenAPI 3.1",
  description:
    "Prints a document with an operation for each message that can be called over HTTP, and the types that its schemas give.\nIt runs the constructors of the services in memory, and needs no node and no data.",
  arguments: [{ name: "FILE", help: "a module whose default export is an app" }],
  options: {
    out: { type: "string", value: "FILE", help: "write the document to this file" },
    server: { type: "string", value: "URL", help: "where clients reach the node; default: the app's basePath, or /" },
  },
  example: "maceken openapi shop.ts --server https://shop.example/api --out openapi.json",
  run,
};

async function run({ arguments: given, values }: CommandInput): Promise<void> {
  const file = given["FILE"]!;
  const app = await loadApp(file);
  const { at, warnings } = describe(app, classesOfApp(app, "node"), parse(file).name);
  const document = at(values["server"]?.replace(/(?<=.)\/$/, "") ?? app.httpOptions?.basePath ?? "/");
  for (const warning of warnings) console.error(`warning: ${visibleText(warning)}`);
  const out = values["out"];
  if (out === undefined) return printJson(document);
  try {
    writeFileSync(out, `${JSON.stringify(document, null, 2)}\n`);
  } catch (error) {
    throw new MaceKenError("MK_USAGE", `--out: ${messageOf(error)}`, {
      remedy: "Name a file in a folder that you can write to.",
    });
  }
}
