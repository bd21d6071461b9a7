/** Collects what compiled modules warn of while they load (compile/text/warnings.ts), as warnings of a dry run. */
import { delay } from "../../base/timers-node.ts";
import type { UpgradeWarning } from "../../executor/start/upgrade-facts.ts";

/** The collected warnings are not printed. */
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
