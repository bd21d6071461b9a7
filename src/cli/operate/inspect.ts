/** `maceken inspect`: prints the state of a node's services, whether the node is running or not. Changes nothing. */
import { MaceKenError } from "../../base/error.ts";
import { partOfName } from "../../base/part.ts";
import { type View, deepest } from "../../observe/format/view.ts";
import { formatName, pathOfName } from "../../base/service-key.ts";
import type { CommandArgs } from "../../node/operators/command-table.ts";
import type { Inspection } from "../../observe/state/inspect.ts";
import { printPending } from "../../observe/state/pending.ts";
import { printService, printView } from "../../observe/format/print-view.ts";
import { formatNames, formatPaths } from "../../observe/format/format-names.ts";
import { serviceTextsIn, storedNamesOf } from "../../observe/format/typed-keys.ts";
import type { NodeAnswer } from "./ask.ts";
import { type AskedNode, onNode } from "./asked-node.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { inPart } from "../command/each-part.ts";
import { print, printReport } from "../command/output.ts";
import { sleepLines } from "../../observe/format/sleep-lines.ts";
import { visibleLine } from "../../base/visible-text.ts";

export const command: CommandSpec = {
  name: "inspect",
  summary: "show the state of a node's services",
  description: [
    "Asks the node if it is running. Otherwise reads the directory from disk, which does not need the app's code.",
    "Sizes are the number of objects below a value and their bytes in a snapshot. In a running node, at most 20,000 objects are",
    "counted. An object that is reached twice is counted and shown once; further references to it show its path.",
    "A keyed service is shown with its timers and calls. A sleeping key stays asleep, and is shown without its volatile fields.",
  ].join("\n"),
  arguments: [
    { name: "DIR", help: "the data directory" },
    {
      name: "PATH",
      optional: true,
      help: 'what to show, such as bank, bank.accounts["a"] or orgs/acme/tickets/17; default: all services, one level deep',
    },
  ],
  options: {
    app: {
      type: "string",
      value: "FILE",
      help: "the app's module, which defines its classes; only needed when the node is not running",
    },
    depth: { type: "number", value: "N", help: `levels to show, at most ${deepest}; default 4, or 1 for all services` },
    limit: { type: "number", value: "N", help: "items to show for each array, Map and Set; default 20" },
    json: { type: "boolean", help: 'print JSON: plain values as they are, everything else as {"$": kind, …}' },
  },
  example: "maceken inspect ./bank-data 'bank.accounts[\"a\"]'",
  run: onNode(run),
};

async function run(input: CommandInput, node: AskedNode): Promise<void> {
  const path = input.arguments["PATH"] ?? "";
  const { depth, limit: items } = input.numbers;
  const args = { path, depth, items };
  const { app } = input.values;
  const { answer, running, unknownClasses } =
    path !== "" && node.parts.length > 1
      ? await askPartOfService(node, args, app)
      : await node.read("inspect", args, { app });
  if (input.flags["json"] === true)
    await printReport({ ...answer, view: withServicePaths(answer), running, unknownClasses });
  else await print(textOf(answer));
}

/**
 * Asks only the part that has the service of the path. The name of a service may contain dots, and the longest name that
 * fits is meant. A keyed service is in the part of its key, and a named one in part 0.
 */
async function askPartOfService(
  { parts }: AskedNode,
  args: CommandArgs<"inspect">,
  app: string | undefined,
): Promise<NodeAnswer<Inspection & { readonly part: number }>> {
  const request = { command: "inspect", ...args } as const;
  const texts = serviceTextsIn(request.path);
  const names = texts.flatMap((text) => storedNamesOf(text));
  const found = new Map<number, NodeAnswer<Inspection> | MaceKenError>();
  for (const name of names)
    for (const part of [partOfName(name, parts.length), 0]) {
      const result = found.get(part) ?? (await parts[part]!.ask<Inspection>(request, app).catch(ifUnknown(part)));
      found.set(part, result);
      if (!(result instanceof MaceKenError)) {
        if (isSameKey(result.answer.service, name)) return { ...result, answer: { ...result.answer, part } };
      } else if (isSameKey(detailsOf(result).service, name)) throw result;
    }
  const near = [...found.values()].map((error) => detailsOf(error as MaceKenError).near).find(Boolean) ?? null;
  const hint = near === null ? "" : `; did you mean ${near}?`;
  throw new MaceKenError(
    "MK_PATH_UNKNOWN",
    `there is no service ${JSON.stringify(request.path.split(/\.(?!-)|\[/, 1)[0])}${hint}`,
    {
      details: { near },
    },
  );
}

function ifUnknown(part: number): (error: unknown) => MaceKenError {
  return (error) => {
    if (error instanceof MaceKenError && error.code === "MK_PATH_UNKNOWN") return error;
    throw inPart(part, error);
  };
}

function detailsOf({ details }: MaceKenError): { readonly service?: string; readonly near?: string | null } {
  return details ?? {};
}

/** The fields in the view of a whole node are its services. */
function withServicePaths({ path, view }: Inspection): View {
  if (path !== "" || typeof view !== "object" || view?.$ !== "object") return view;
  return { ...view, fields: (view.fields ?? []).map(([name, service]) => [formatName(name), service]) };
}

function textOf({ path, view, measured, pending, asleep, sleep }: Inspection): string {
  const few = measured === false ? `// too much to count while the node is running: sizes cover only a part\n` : "";
  const work = pending === undefined ? "" : formatNames(printPending(pending));
  if (path !== "" || typeof view !== "object" || view === null || view.$ !== "object")
    return `${few}${asleepText(asleep)}${formatPaths(printView(view))}\n${work}`;
  const services = (view.fields ?? [])
    .map(([name, service]) => formatPaths(printService(name, service), (each) => each === name))
    .join("");
  const more = view.more === undefined ? "" : `// ${view.more.toLocaleString("en")} more\n`;
  const figures =
    sleep === undefined ? [] : sleepLines(sleep).map(([label, text]) => `// ${label}: ${visibleLine(text)}\n`);
  return `${few}${services}${more}${work}${figures.join("")}`;
}

function asleepText(asleep: Inspection["asleep"]): string {
  if (asleep === undefined) return "";
  return asleep.version === undefined
    ? "// asleep\n"
    : `// asleep since version ${asleep.version}: it is upgraded when it wakes\n`;
}

/** Only the parameters of two paths are compared, because a renamed kind is stored under its first name. */
function isSameKey(stored: string | null | undefined, typed: string): boolean {
  const paramsOf = (name: string): string =>
    JSON.stringify(pathOfName(name)?.filter((_, index) => index % 2 === 1) ?? name);
  return typeof stored === "string" && paramsOf(stored) === paramsOf(typed);
}
