/** Writes traces, and diagrams and logs made from them, to files. The commands check and replay use it. */
import { existsSync, statSync, writeFileSync } from "node:fs";
import { basename, dirname, isAbsolute, relative, resolve } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import { type Counterexample, traceFormat, writeTrace, type TraceFile } from "../../check/trace/counterexample.ts";
import type { Deployment } from "../../check/deploy/deployment.ts";
import type { CommandInput, OptionSpec } from "../command/command.ts";
import { print } from "../command/output.ts";
import { version } from "../command/package-files.ts";

export const exportOptions = {
  html: {
    type: "string",
    value: "OUT.html",
    help: "write the trace as a diagram of nodes over time, to open in a browser",
  },
  mermaid: { type: "string", value: "OUT.mmd", help: "write the trace as a Mermaid sequence diagram" },
  shiviz: { type: "string", value: "OUT.log", help: "write the trace as a log with vector clocks, for ShiViz" },
} as const satisfies Readonly<Record<string, OptionSpec>>;

export interface TraceOrigin extends Pick<TraceFile, "persistence" | "faults" | "crashes" | "scenario"> {
  readonly world: string;
  readonly directories: ReadonlyMap<string, string>;
  /** By node, the modules of the apps from which the model was generated. */
  readonly apps?: ReadonlyMap<string, string>;
  readonly deployment?: Deployment | undefined;
}

/** Writes the files that the options of `check` ask for, and says where they are. The trace is called `name` by default. Errors: MK_USAGE. */
export async function writeFinding(
  { values, flags }: CommandInput,
  counterexample: Counterexample,
  name: string,
  origin: TraceOrigin,
): Promise<void> {
  const out = values["trace"] ?? (flags["json"] || flags["no-trace"] ? undefined : `${name}.trace.json`);
  if (out !== undefined) writeTraceFile(out, counterexample, origin);
  const written = await writeExports(counterexample, values, basename(origin.world));
  if (out !== undefined) written.unshift(`the trace is in ${out}; to step through it: maceken replay ${out}`);
  if (flags["json"] !== true) await print(`\n${written.map((line) => `${line}\n`).join("")}`);
}

function writeTraceFile(
  out: string,
  counterexample: Counterexample,
  { world, directories, apps, deployment, ...rest }: TraceOrigin,
): void {
  const seenFrom = (path: string): string => relative(dirname(resolve(out)), path).replaceAll("\\", "/");
  const byNode = (paths: ReadonlyMap<string, string>): Record<string, string> =>
    Object.fromEntries([...paths].map(([node, path]) => [node, seenFrom(path)]));
  write(
    out,
    writeTrace({
      kind: "maceken trace",
      format: traceFormat,
      maceken: version(),
      world: seenFrom(world),
      ...(apps && { apps: byNode(apps) }),
      ...rest,
      ...(deployment && {
        deployed: {
          release: isAbsolute(deployment.copy.id) ? `./${seenFrom(deployment.copy.id)}` : deployment.copy.id,
          rollback: deployment.rollback,
          order: deployment.order,
        },
      }),
      ...(directories.size === 0 ? {} : { from: byNode(directories) }),
      ...counterexample,
    }),
  );
}

/** Returns a sentence for each file that it has written. Errors: MK_USAGE. */
export async function writeExports(
  counterexample: Counterexample,
  values: Readonly<Record<string, string | undefined>>,
  title: string,
): Promise<string[]> {
  const { html, mermaid, shiviz } = values;
  const written: string[] = [];
  if (html !== undefined) {
    const { traceAsHtml } = await import("../../check/trace/trace-html.ts");
    write(html, traceAsHtml(counterexample, title));
    written.push(`the diagram is in ${html}; open it in a browser`);
  }
  if (mermaid !== undefined) {
    const { traceAsMermaid } = await import("../../check/trace/trace-mermaid.ts");
    write(mermaid, traceAsMermaid(counterexample));
    written.push(`the Mermaid diagram is in ${mermaid}`);
  }
  if (shiviz !== undefined) {
    const { traceAsShiviz } = await import("../../check/trace/trace-shiviz.ts");
    write(shiviz, traceAsShiviz(counterexample));
    written.push(`the log for ShiViz is in ${shiviz}`);
  }
  return written;
}

/** Checks the paths of all output files before a search that may take hours. Errors: MK_USAGE. */
export function requireWritable(values: Readonly<Record<string, string | undefined>>): void {
  for (const name of ["trace", ...Object.keys(exportOptions)]) {
    const path = values[name];
    if (path === undefined) continue;
    if (!existsSync(dirname(resolve(path)))) throw unwritable(path, "its folder does not exist");
    if (existsSync(path) && !statSync(path).isFile()) throw unwritable(path, "it exists and is not a file");
  }
}

function write(path: string, text: string): void {
  try {
    writeFileSync(path, text);
  } catch (error) {
    throw unwritable(path, (error as Error).message);
  }
}

function unwritable(path: string, why: string): MaceKenError {
  return new MaceKenError("MK_USAGE", `${path} cannot be written: ${why}`, {
    remedy: "Name a file in an existing folder in which you may write.",
  });
}
