/**
 * Temporal's development server on a SQLite file, tuned as README.md explains. Temporal publishes no server on npm, so the command comes
 * from conda-forge, into a folder beside this file that Git ignores.
 */
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { freePort } from "../../test/lib/free-ports.ts";
import { startServer, type Server } from "./servers.ts";

/** It contains version 1.31.0 of the server. */
const condaPackage = "temporalio-cli=1.7.0";
const prefix = fileURLToPath(new URL(".maceken-temporal", import.meta.url));

/** With a write-ahead log, `synchronous=FULL` is needed for a sync at each commit. */
const pragmas = ["journal_mode=WAL", "synchronous=FULL", "cache_size=-262144", "locking_mode=EXCLUSIVE"];

const dynamicConfig = {
  // The server hands a task to the worker in an answer, which saves the task queue and one write.
  "system.enableEagerWorkflowStart": true,
  "system.enableActivityEagerExecution": true,
  // With one worker, further partitions only forward tasks and polls to the first.
  "matching.numTaskqueueReadPartitions": 1,
  "matching.numTaskqueueWritePartitions": 1,
};

const tunedArguments = [
  ...pragmas.flatMap((pragma) => ["--sqlite-pragma", pragma]),
  ...Object.entries(dynamicConfig).flatMap(([name, value]) => ["--dynamic-config-value", `${name}=${value}`]),
];

/** Go collects garbage less often, and takes more memory for that. */
const tunedEnvironment = { GOGC: "800" };

export async function startTemporal(directory: string): Promise<Server> {
  const program = findTemporal();
  const port = await freePort();
  return startServer({
    program,
    args: [
      ...["server", "start-dev", "--headless", "--ip", "127.0.0.1", "--port", String(port)],
      ...["--db-filename", join(directory, "temporal.db")],
      // The server would otherwise ask Temporal's site for newer versions.
      ...["--dynamic-config-value", "frontend.enableServerVersionCheck=false"],
      ...["--search-attribute", "Shop=Keyword", "--search-attribute", "OrderStatus=Keyword"],
      ...tunedArguments,
    ],
    port,
    environment: { TEMPORAL_VERSION_CHECK_DISABLED: "1", ...tunedEnvironment },
  });
}

/** The version of the server, which differs from that of the command. */
export function temporalVersion(): string {
  const { stdout } = spawnSync(findTemporal(), ["--version"], { encoding: "utf8" });
  return /Server ([\d.]+)/.exec(stdout)?.[1] ?? "of unknown version";
}

/** Installs the command if micromamba is here. Otherwise a `temporal` on the PATH is used, whatever its version. */
function findTemporal(): string {
  const installed = join(prefix, "bin", "temporal");
  if (existsSync(installed)) return installed;
  const channel = ["--override-channels", "--channel", "conda-forge"];
  const { status, stderr } = spawnSync(
    "micromamba",
    ["create", "--yes", "--quiet", "--prefix", prefix, ...channel, condaPackage],
    { encoding: "utf8" },
  );
  if (status === 0) return installed;
  if (spawnSync("temporal", ["--version"]).status === 0) return "temporal";
  throw new Error(
    `Temporal is not here: install micromamba, or put the command temporal on the PATH\n${stderr ?? ""}`.trim(),
  );
}
