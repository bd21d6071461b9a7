/** The warnings of `maceken upgrade --dry-run` about the new code: those of the compiler, and about `static resume`. */
import { delay } from "../../base/timers-node.ts";
import type { UpgradeWarning } from "../../executor/start/upgrade-facts.ts";
import type { ResumeEntry } from "../../executor/start/suspended-fates.ts";

/** Collects what compiled modules warn of while they load (compile/text/warnings.ts). These warnings are not printed. */
export async function withCodeWarnings<T>(load: () => Promise<T>): Promise<{ loaded: T; warnings: UpgradeWarning[] }> {
  const warnings: UpgradeWarning[] = [];
  const { emitWarning } = process;
  process.emitWarning = (text: string | Error, ...others: unknown[]): void => {
    if (others[0] === "MaceKenWarning") warnings.push(asUpgradeWarning(String(text)));
    else Reflect.apply(emitWarning, process, [text, ...others]);
  };
  try {
    const loaded = await load();
    // Some warnings are decided when all modules have loaded.
    await delay(0);
    return { loaded, warnings };
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** Where a warning has several sentences, those after the first are the remedy. */
function asUpgradeWarning(text: string): UpgradeWarning {
  const [, message = text, remedy = "Change that line"] = /^((?:[^`]|`[^`]*`)*?)\. ([A-Z].*)$/s.exec(text) ?? [];
  return { kind: "code", message, remedy: `${remedy}.` };
}

/** For the entries that cannot continue a suspended call. An entry whose calls have simply ended is no reason for a warning. */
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
