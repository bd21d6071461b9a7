/** The fan-out over the parts of a node, for the command line, the dashboard and the metrics. One part's failure does not stop the others. */
import { MaceKenError } from "../../base/error.ts";

export interface FanOutOptions {
  /** How many parts are asked at the same time. Default: all. */
  readonly concurrency?: number;
  /** Whether an error rejects the whole fan-out at once. `hasAnswers` says whether another part has answered by then. */
  isFatal?(error: MaceKenError, hasAnswers: boolean): boolean;
}

/** Returns each part's answer or its MaceKenError, in the order of `parts`. Any other error is a bug, and rejects. */
export async function askParts<Part, T>(
  parts: readonly Part[],
  ask: (part: Part) => Promise<T>,
  { concurrency = parts.length, isFatal }: FanOutOptions = {},
): Promise<(T | MaceKenError)[]> {
  const results: (T | MaceKenError)[] = [];
  const queue = parts.entries();
  let hasAnswers = false;
  const work = async (): Promise<void> => {
    for (const [i, part] of queue)
      try {
        results[i] = await ask(part);
        hasAnswers = true;
      } catch (error) {
        if (!(error instanceof MaceKenError) || isFatal?.(error, hasAnswers) === true) throw error;
        results[i] = error;
      }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  return results;
}
