/** The warnings of `maceken upgrade --dry-run` about entries of `static resume` that cannot continue a suspended call. */
import type { UpgradeWarning } from "../../executor/start/upgrade-facts.ts";
import type { ResumeEntry } from "../../executor/start/suspended-fates.ts";

/** An entry whose calls have simply ended is no reason for a warning. */
export function resumeWarnings(entries: readonly ResumeEntry[]): UpgradeWarning[] {
  return entries.flatMap(({ class: name, entry, method, hasMethod, count, others }) => {
    const warning = (problem: string, remedy: string): UpgradeWarning[] => [
      { kind: "resume-entry", message: `the entry "${entry}" of ${name}.resume ${problem}`, remedy },
    ];
    if (!hasMethod) return warning(`names ${method}, which is no method`, "Name a method of the class.");
    if (!/[#@]\d+$/.test(entry)) return warning("names no await", `Write "${entry}#1" for the first one.`);
    if (count > 0 || others.length === 0) return [];
    return warning(
      "matches no suspended call",
      `Calls of that function match ${others.map((each) => `"${each}"`).join(", ")}. If the entry is for other calls, which have finished, delete it.`,
    );
  });
}
