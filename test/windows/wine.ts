/**
 * Runs a program for Windows under Wine. Each run has its own network with only loopback, and its own process IDs, so
 * the usual ports are free and no process outlives it.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const script = fileURLToPath(new URL("enter-wine.sh", import.meta.url));
const timeoutMs = 30 * 60_000;
/** Wine complains about missing fonts in each process. */
const noise = /FreeType|TrueType|freetype\.org|equal to 2\.0\.5/;

export interface WineRun {
  /** The folder that has Wine. */
  readonly root: string;
  /** The folder that appears as `C:\Test`. */
  readonly disk: string;
  readonly command: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
}

export async function runInWine({ root, disk, command, env }: WineRun): Promise<{ code: number; lines: string[] }> {
  // Under Wine, Node cannot write to a pipe of Linux.
  const outputFile = join(disk, "output.txt");
  const output = openSync(outputFile, "a");
  const spaces = ["--mount", "--net", "--pid", "--fork", "--kill-child"];
  const child = spawn("unshare", [...spaces, "sh", script, root, disk, ...command], {
    stdio: ["ignore", output, output],
    timeout: timeoutMs,
    killSignal: "SIGKILL",
    env: {
      PATH: "/usr/sbin:/usr/bin:/sbin:/bin",
      HOME: "/wine",
      LANG: "C.UTF-8",
      WINEPREFIX: "/wine/prefix",
      WINESERVER: "/usr/lib/wine/wineserver64",
      WINEDEBUG: "-all",
      // Wine would offer to download .NET and a browser engine.
      WINEDLLOVERRIDES: "mscoree,mshtml=",
      ...env,
    },
  });
  closeSync(output);
  const [code] = (await once(child, "exit")) as [number | null];
  const lines = readFileSync(outputFile, "utf8").split(/\r?\n/);
  return { code: code ?? 1, lines: lines.filter((line) => line !== "" && !noise.test(line)) };
}
