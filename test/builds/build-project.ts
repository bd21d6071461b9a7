/** A project with the service of shop.ts, which tests build, run, kill and build anew. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { linkedProject, packInto, repository, temporaryDirectory, writeFiles } from "../lib/consumer-project.ts";
import { sourcesOf, type Release } from "./shop.ts";

/** What maceken needs at run time. */
const { dependencies } = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as {
  dependencies: Record<string, string>;
};

export function buildProject(packages: readonly string[]): string {
  const project = temporaryDirectory("builds");
  linkedProject(project, packInto(project), [...Object.keys(dependencies), ...packages]);
  return project;
}

export function writeRelease(project: string, release: Release): void {
  writeFiles(project, sourcesOf(release));
}

export interface Ended {
  readonly signal: string | null;
  /** The last line of the output as JSON, or all output if the program has failed. */
  readonly said: unknown;
}

/** Runs a program that ends itself. `data`: the name of its data directory. */
export function run(project: string, command: readonly string[], data: string): Promise<Ended> {
  const { NODE_TEST_CONTEXT: _, NODE_OPTIONS: __, ...env } = process.env;
  return new Promise((resolve) => {
    const child = execFile(
      process.execPath,
      [...command, join(project, "data", data)],
      { cwd: project, env, timeout: 120_000 },
      (_error, stdout, stderr) => {
        const signal = child.signalCode;
        resolve({
          signal,
          said: signal === "SIGKILL" ? JSON.parse(stdout.trim().split("\n").at(-1)!) : stdout + stderr,
        });
      },
    );
  });
}
