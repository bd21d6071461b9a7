/**
 * For `maceken check --print-world`: writes the model that was generated for apps (check/generate/) as a module for the
 * user to keep, with the calls of the violation, or else a typical pair of calls. Its imports are relative to the
 * current folder. Prints nothing itself.
 */
import { relative, resolve } from "node:path";
import type { RaceSearch } from "../../check/generate/find-races.ts";
import { isTargetOf } from "../../check/generate/targets.ts";
import { temporalInCode } from "../../codec/temporal.ts";
import type { ClientCall } from "../../sim/world/world-definition.ts";
import type { LoadedApp } from "../command/load-world.ts";
import { allLeftOut, formatCalls } from "./generated-report.ts";
import type { KindKey } from "../../service/kinds.ts";

const isIdentifier = (name: string): boolean => /^[A-Za-z_$][\w$]*$/.test(name);
const keyOf = (name: string): string =>
  isIdentifier(name) && name !== "__proto__" ? name : `[${JSON.stringify(name)}]`;
const comments = (indent: string, lines: readonly string[]): string[] =>
  lines.flatMap((line) => line.split(/[\r\n\u2028\u2029]/)).map((line) => `${indent}// ${line}`.trimEnd());

function literal(value: unknown): string {
  if (typeof value === "bigint") return `${value}n`;
  if (value instanceof Date) return `new Date(${JSON.stringify(value)})`;
  if (Array.isArray(value)) return `[${value.map(literal).join(", ")}]`;
  if (typeof value !== "object" || value === null) return JSON.stringify(value) ?? "undefined";
  const temporal = temporalInCode(value);
  if (temporal !== undefined) return temporal;
  return `{ ${Object.entries(value)
    .map(([key, each]) => `${keyOf(key)}: ${literal(each)}`)
    .join(", ")} }`;
}

function callText(
  { node, service, method, args, user }: ClientCall,
  type: string | undefined,
  key: KindKey | undefined,
): string {
  const member = isIdentifier(method) ? `.${method}` : `[${JSON.stringify(method)}]`;
  const kindType = type === undefined ? "new (...key: string[]) => any" : `typeof ${type}`;
  const target =
    key === undefined
      ? `call<${type ?? "any"}>(${JSON.stringify(`${node}/${service}`)})`
      : `call<${kindType}>("${node}/${key.kind.name}")(${key.params.map(literal).join(", ")})`;
  const text = `${target}${member}${type === undefined ? "!" : ""}(${args.map(literal).join(", ")})`;
  return user === undefined ? text : `{ ...${text}, user: ${literal(user)} }`;
}

export function worldAsModule(apps: readonly LoadedApp[], search: RaceSearch): string {
  const { finding, operations, scenario: { setup = [], calls = [], effectsFail = false } = {} } = search;
  const variables = apps.map(({ name }, at) => (isIdentifier(name) ? `${name}App` : `app${at + 1}`));
  const specifier = (path: string): string =>
    relative(".", resolve(path))
      .replaceAll("\\", "/")
      .replace(/^(?!\.\.\/)/, "./");
  const owners = new Map(operations.all.map(({ exportedClass, target }) => [exportedClass, target.node]));
  const typeOf = (call: ClientCall): string | undefined => {
    const { exportedClass } = operations.all.find(({ target }) => isTargetOf(target, call))!;
    return owners.get(exportedClass) === call.node ? exportedClass : undefined;
  };
  const keyOfKind = ({ node, service }: ClientCall): KindKey | undefined =>
    apps.find(({ name }) => name === node)!.app.kinds.keyOf(service);
  const typesOf = (name: string): string => {
    const types = new Set([...setup, ...calls].flatMap((call) => (call.node === name ? (typeOf(call) ?? []) : [])));
    return types.size === 0 ? "" : `, { ${Array.from(types, (type) => `type ${type}`).join(", ")} }`;
  };
  const fails = effectsFail && operations.results.size > 0;
  const outcomes = (name: string, results: readonly unknown[]): string[] => [
    ...results.map((value) => `{ ok: true, value: ${literal(value)} }`),
    ...(fails ? [`{ ok: false, error: new Rejection(${JSON.stringify(`${name} has failed`)}) }`] : []),
  ];
  const effects = Array.from(
    operations.results,
    ([name, results]) => `    ${keyOf(name)}: () => [${outcomes(name, results).join(", ")}],`,
  );
  const client = (name: string, made: readonly ClientCall[]): string[] => [
    `    ${name}: [`,
    ...made.map((each) => `      ${callText(each, typeOf(each), keyOfKind(each))},`),
    "    ],",
  ];
  return [
    ...comments("", [
      "A world to begin with. Add calls and properties, then run `maceken check` on this file.",
      ...(finding === undefined ? [] : ["", `These calls violate "${finding.property}":`, finding.what]),
    ]),
    ...(fails ? ['import { Rejection } from "maceken";'] : []),
    'import { always, call, world } from "maceken/check";',
    ...apps.map(
      ({ name, path }, at) => `import ${variables[at]}${typesOf(name)} from ${JSON.stringify(specifier(path))};`,
    ),
    "",
    "export default world({",
    `  nodes: { ${apps.map(({ name }, at) => `${keyOf(name)}: ${variables[at]}`).join(", ")} },`,
    "  clients: {",
    ...client("ann", [...setup, ...calls.slice(0, 1)]),
    ...client("ben", calls.slice(1)),
    ...comments("    ", [
      "All calls that were tried:",
      ...formatCalls(search),
      ...allLeftOut(search).map(({ what, why }) => `left out: ${what}: ${why}`),
    ]),
    "  },",
    ...(effects.length === 0 ? [] : ["  effects: {", ...effects, "  },"]),
    "  properties: [",
    "    // Return true, or a text that says what is wrong. Read services with view.service(…), answers with view.answers(…).",
    '    always("write what must hold here", (view) => view.nodes.length > 0),',
    "  ],",
    "});",
    "",
  ].join("\n");
}
