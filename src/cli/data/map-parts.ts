/** Runs an action on the log of each part of a node, for the commands that read the logs themselves. */
import { inPart, type NodeLogs } from "../command/each-part.ts";
import { withDirectory } from "../command/log-option.ts";

/**
 * Takes the parts one after the other, so that only one log at a time is copied from a database. Stops at the first error,
 * which names its part if the node has several.
 */
export async function mapParts<T>(
  { parts, log }: NodeLogs,
  action: (directory: string, index: number | undefined) => Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  for (const { index, place } of parts)
    try {
      results.push(await withDirectory(place, log, (directory) => action(directory, index)));
    } catch (error) {
      throw inPart(index, error);
    }
  return results;
}
