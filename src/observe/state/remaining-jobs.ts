/** Names the jobs that `--drain-calls` leaves behind. It waits only for handlers, because a job may never end. */
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { firstKeys } from "../../keys/view/key-view.ts";
import { formatNames } from "../format/format-names.ts";
import { callReportsOfKey, callSorts } from "./key-reports.ts";
import { type SuspendedCallReport, suspendedCallReports } from "./suspended.ts";

const maxNamed = 10;
/** The search among sleeping keys ends after this many, so that it does not delay the stop. */
const maxSleepers = 100_000;

/** Undefined if no job remains. Call it when no handler is suspended. */
export function remainingJobsNote({ state, keys }: KernelView): Note | undefined {
  const awake = suspendedCallReports(state, maxNamed);
  const jobs: SuspendedCallReport<number | string>[] = [...awake.calls];
  const hasFunctions = keys.asleep.mayHaveWork(callSorts);
  for (const key of firstKeys(keys.asleep.after(""), hasFunctions ? maxSleepers : 0)) {
    if (jobs.length > maxNamed) break;
    if (key.hasWork(callSorts)) jobs.push(...callReportsOfKey(key.read()));
  }
  if (jobs.length === 0 && !hasFunctions) return undefined;
  const names = jobs.slice(0, maxNamed).map(({ id, functions }) => `${functions[0]?.function} (${id})`);
  const count = awake.count + keys.asleep.countWork(callSorts);
  if (Math.max(count, jobs.length) > names.length || names.length === 0) names.push("others");
  return {
    level: "warn",
    message: formatNames(
      `--drain-calls does not wait for jobs, which no caller awaits. These remain: ${names.join(", ")}`,
    ),
    fields: {
      remedy: "`maceken calls ls DIR` lists them. Let them finish, or end them with `maceken calls cancel DIR ID`.",
    },
  };
}
