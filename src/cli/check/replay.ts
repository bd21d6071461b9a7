/**
 * `maceken replay`: takes the steps of a recorded trace again, one by one on a terminal, and fails if a step does not
 * do what was recorded.
 */
import { readFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { readTrace } from "../../check/trace/counterexample.ts";
import { traceTable } from "../../check/trace/trace-table.ts";
import type { CommandInput, CommandSpec } from "../command/command.ts";
import { requireFile } from "../../node/running/load-default.ts";
import { loadApps, loadDeployment, loadWorld } from "../command/load-world.ts";
import { print, printJson } from "../command/output.ts";
import { readDirectory } from "../../observe/log/read-directory.ts";
import { stepThrough } from "./step-through.ts";
import { requireWritable, exportOptions, writeExports } from "./trace-output.ts";

export const command: CommandSpec = {
  name: "replay",
  summary: "step through a trace written by `check`",
  description: [
    "Loads the world that the trace names and takes its steps again. Fails with MK_NONDETERMINISTIC at the first step that",
    "differs from the recording. On a terminal, n and p (or the arrow keys) go forward and back, g N goes to step N, s shows",
    "the whole state of a node, x lists the turns that can happen next, t N takes one of these turns instead, and q quits. If",
    "the output is not a terminal, the trace is printed.",
  ].join("\n"),
  arguments: [{ name: "TRACE", help: "a file that `maceken check` wrote" }],
  options: { ...exportOptions, json: { type: "boolean", help: "print the trace as JSON after checking it" } },
  example: "maceken replay two-phase-commit.trace.json",
  run,
};

async function run(input: CommandInput): Promise<void> {
  const file = input.arguments["TRACE"]!;
  const trace = readTrace(readFileSync(requireFile(file), "utf8"), file);
  requireWritable(input.values);
  const folder = dirname(resolve(file));
  const { replayTrace } = await import("../../check/trace/replay.ts");
  const { worldOfTrace } = await import("../../check/generate/scenario.ts");
  const named = Object.entries(trace.apps ?? {}).map(([name, path]) => `${name}=${join(folder, path)}`);
  const apps = named.length === 0 ? undefined : await loadApps(command, named);
  const present = apps ?? (await loadWorld(join(folder, trace.world)));
  const { deployed } = trace;
  const plan = deployed?.release.startsWith(".") ? { ...deployed, release: join(folder, deployed.release) } : deployed;
  const deployment = plan && (await loadDeployment(plan, join(folder, trace.world), present));
  const definition = Array.isArray(present)
    ? worldOfTrace(present, trace, deployment)
    : (deployment?.worldOf(present) ?? present);
  const from = new Map(
    Object.entries(trace.from ?? {}).map(([node, directory]) => [node, readDirectory(join(folder, directory))]),
  );
  const explorer = replayTrace(definition, trace, from);
  const written = await writeExports(trace, input.values, basename(trace.world));
  if (input.flags["json"] === true) await printJson(trace);
  else if (process.stdin.isTTY && process.stdout.isTTY && written.length === 0) await stepThrough(trace, explorer);
  else
    await print(
      `${trace.property}: ${trace.what}\n\n${traceTable(trace)}\nevery step did what was recorded\n${written.map((line) => `${line}\n`).join("")}`,
    );
}
