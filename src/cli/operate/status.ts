/** `maceken status`: prints a node's state in figures. Changes nothing. */
import { showHostPort } from "../../transport/addresses.ts";
import type { HostPort } from "../../transport/transport.ts";
import { nameOfOwner } from "../../log/disk/directory-lock-node.ts";
import { ask } from "./ask.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { exitCode } from "../command/exit-codes.ts";
import { print, printJson } from "../command/output.ts";

export const command: CommandSpec = {
  name: "status",
  summary: "show a node's turns, peers, queues and counters",
  description: "Asks the node if it is running; otherwise reads the directory from disk.",
  arguments: [{ name: "DIR", help: "the data directory" }],
  options: { json: { type: "boolean", help: "print JSON" } },
  example: "maceken status ./bank-data",
  run,
};

async function run(input: CommandInput): Promise<number> {
  const { answer, running, holder } = await ask<Record<string, unknown>>(input.arguments["DIR"]!, {
    command: "status",
  });
  if (input.flags["json"] === true) {
    await printJson({ running, ...(holder === undefined ? {} : { holder }), ...answer });
    return exitCode.ok;
  }
  const { counters, ...rest } = answer;
  const rows: [string, unknown][] = [
    [
      "running",
      running
        ? "yes"
        : holder === undefined
          ? "no"
          : `${nameOfOwner(holder)} uses the directory but does not answer; these figures are from the disk`,
    ],
    ...Object.entries(rest),
  ];
  if (running)
    rows.push(
      ...Object.entries(counters as object).map(([name, value]): [string, unknown] => [`${name} since start`, value]),
    );
  const width = Math.max(...rows.map(([name]) => words(name).length));
  await print(rows.map(([name, value]) => `${words(name).padEnd(width)}  ${show(value)}\n`).join(""));
  return exitCode.ok;
}

/** Turns `deadLetters` into `dead letters`. */
function words(name: string): string {
  return name.replace(/[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`);
}

function show(value: unknown): string {
  if (value === null) return "no";
  if (Array.isArray(value)) return value.join(", ") || "none";
  if (isHostPort(value)) return showHostPort(value);
  if (typeof value === "object" && value !== null && Object.values(value).every(isHostPort))
    return (
      Object.entries(value)
        .map(([name, at]) => `${name} ${showHostPort(at)}`)
        .join(", ") || "none"
    );
  return typeof value === "object" && value !== null ? JSON.stringify(value) : String(value);
}

function isHostPort(value: unknown): value is HostPort {
  const { host, port } = (value ?? {}) as Partial<HostPort>;
  return typeof host === "string" && typeof port === "number";
}
