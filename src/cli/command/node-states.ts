/** Loads the durable state of a node into this process, part by part, for the commands that compute over it. The node is not disturbed. */
import { installRuntime } from "../../async/install.ts";
import { MaceKenError } from "../../base/error.ts";
import { stopTracking } from "../../heap/changes/tracked-collections.ts";
import { type DirectoryState } from "../../observe/log/read-directory.ts";
import type { OptionSpec } from "./command.ts";
import { type NodeLogs, onlyForOnePart, throwInPart } from "./each-part.ts";
import { withDirectory } from "./log-option.ts";
import type { TurnOrTime } from "./moment-option.ts";
import { readState } from "./beside-node.ts";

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
  for (const { index, place } of parts)
    yield await withDirectory(place, log, (directory) => readState(directory, at), needs).catch(throwInPart(index));
}

export function warnOfOutdated(count: number): void {
  if (count === 0) return;
  process.stderr.write(
    `sleeping keys that are read as an earlier version has stored them: ${count.toLocaleString("en")}\n`,
  );
}
