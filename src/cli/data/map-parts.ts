/** Runs an action on the log of each part of a node, for the commands that read the logs themselves. */
import { inPart, type NodeLogs } from "../command/each-part.ts";
import { withDirectory } from "../command/log-option.ts";

/** Takes the parts one after the other. Stops at the first error, which names its part if the node has several. */
export async function inEachPart<Part, T>(
  parts: readonly Part[],
  action: (part: Part, index: number) => T | Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  for (const [index, part] of parts.entries())
    try {
      results.push(await action(part, index));
    } catch (error) {
      throw inPart(parts.length > 1 ? index : undefined, error);
    }
  return results;
}

/** The same for the directory of each log. Only one log at a time is copied from a database. */
export function mapParts<T>(
  { parts, log }: NodeLogs,
  action: (directory: string, index: number | undefined) => Promise<T>,
): Promise<T[]> {
  return inEachPart(parts, ({ index, place }) => withDirectory(place, log, (directory) => action(directory, index)));
}
