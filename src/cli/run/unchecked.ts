/** `maceken unchecked`: lists the parameters of an app's messages that take any value from outside. */
import { visibleText } from "../../base/visible-text.ts";
import { classesOfApp } from "../../node/openapi/service-classes.ts";
import { declaredParameters, unreadParts } from "../../service/argument-types.ts";
import { entryOf } from "../../service/message-table.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { parameterNames } from "../../service/parameters.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { loadApp } from "../command/load-app.ts";
import { printJson } from "../command/output.ts";

export const command: CommandSpec = {
  name: "unchecked",
  summary: "list the parameters that no type or schema checks",
  description:
    "Calls from outside are checked against the declared types of a message's parameters, or against its `args`. This lists each\nparameter, or part of one, that takes any value: it is `unknown` or `any`, or the compiler cannot read its type.\nIt runs the constructors of the services in memory, and needs no node and no data.",
  arguments: [{ name: "FILE", help: "a module whose default export is an app" }],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken unchecked shop.ts",
  run,
};

interface Unchecked {
  readonly service: string;
  readonly message: string;
  /** With the path of the unchecked part, as in `order.lines[].price`. */
  readonly parameter: string;
  readonly type: string;
}

async function run({ arguments: given, flags }: CommandInput): Promise<void> {
  const app = await loadApp(given["FILE"]!);
  const kinds = [...app.kinds.all.values()].map(({ path, type }) => [path, type] as const);
  const rows = [...classesOfApp(app, "node"), ...kinds].flatMap(([service, type]) =>
    Object.keys(type.messages ?? {}).flatMap((message) =>
      uncheckedOf(type, message).map(([parameter, text]): Unchecked => ({ service, message, parameter, type: text })),
    ),
  );
  if (flags["json"] === true) await printJson(rows);
  else if (rows.length === 0) console.log("Every parameter of a message from outside is checked.");
  else
    for (const { service, message, parameter, type } of rows)
      console.log(visibleText(`${service}.${message}(${parameter}): ${type}`));
}

function uncheckedOf(type: ServiceClass, message: string): [parameter: string, text: string][] {
  const entry = entryOf(type, message);
  if (entry === undefined || entry.args !== undefined || entry.from === "peers") return [];
  const declared = declaredParameters(type, message);
  if (declared === undefined)
    return parameterNames(Reflect.get(type.prototype, message)).map((name, at) => [name || `#${at + 1}`, "no type"]);
  const { names, items, rest } = declared;
  // A rest parameter with the type of a tuple stands for several items.
  return [...items, ...(rest === undefined ? [] : [rest])].flatMap((item, at) =>
    unreadParts(item, names[at] ?? names.at(-1)),
  );
}
