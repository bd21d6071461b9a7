/** Loads the durable state of a node into this process, part by part, for the commands that compute over it. The node is not disturbed. */
import { installRuntime } from "../../async/install.ts";
import { MaceKenError } from "../../base/error.ts";
import { stopTracking } from "../../heap/changes/tracked-collections.ts";
import { type DirectoryState, readDirectory, turnAt } from "../../observe/log/read-directory.ts";
import type { OptionSpec } from "./command.ts";
import { inPart, type NodeLogs, onlyForOnePart } from "./each-part.ts";
import { withDirectory } from "./log-option.ts";
import type { TurnOrTime } from "./moment-option.ts";
import { readBesideNode } from "./beside-node.ts";

export const atOption: OptionSpec = {
  type: "string",
  value: "TURN|TIME",
  help: "the state after this turn, or at this time (local without a zone), if `maceken log` still shows it",
};

/** Each part that is read on demand keeps a connection to the database. With more parts, their files are copied. */
const maxConnections = 16;

/** Fails if a part cannot be read, because a count or a sum would be wrong without it. */
export async function* statesOf(
  { parts, log, whole }: NodeLogs,
  at: TurnOrTime | undefined,
): AsyncGenerator<DirectoryState, void> {
  if (whole !== undefined && at !== undefined && "turn" in at) {
    const { message, remedy } = onlyForOnePart(whole, "--at TURN");
    throw new MaceKenError("MK_USAGE", message, {
      remedy: `${remedy} For the whole node, give --at a time, as \`maceken log\` shows it.`,
    });
  }
  installRuntime();
  stopTracking();
  const needs = { fetchesOnDemand: parts.length <= maxConnections };
  for (const { index, place } of parts) {
    const read = withDirectory(place, log, (directory) => stateIn(directory, at), needs);
    yield await read.catch((error: unknown) => Promise.reject(inPart(index, error)));
  }
}

/** The state keeps its sorted files open, so they can be read after the node has replaced them, or the directory is gone. */
function stateIn(directory: string, at: TurnOrTime | undefined): Promise<DirectoryState> {
  return readBesideNode(directory, (disk) =>
    readDirectory(directory, at && ("turn" in at ? at.turn : turnAt(directory, at.ms, disk)), disk),
  );
}

export function warnOfOutdated(count: number): void {
  if (count === 0) return;
  process.stderr.write(
    `sleeping keys that are read as an earlier version has stored them: ${count.toLocaleString("en")}\n`,
  );
}
