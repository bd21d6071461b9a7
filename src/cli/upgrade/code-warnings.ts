/**
 * Finds the warnings of a dry run that concern only the code: what compiled modules warn of while they load
 * (compile/text/warnings.ts), and kinds whose class is invalid.
 */
import { MaceKenError } from "../../base/error.ts";
import { delay } from "../../base/timers-node.ts";
import type { UpgradeWarning } from "../../executor/start/upgrade-facts.ts";
import { validateService } from "../../keys/life/service-check.ts";
import type { AppDefinition } from "../../service/app.ts";

/** A start checks only the classes that have keys. For any other kind, each message would fail that has to make one. */
export function invalidKindWarnings(app: AppDefinition): UpgradeWarning[] {
  return [...app.kinds.all.values()].flatMap(({ path, type }) => {
    try {
      validateService(() => path, Object.create(type.prototype), app);
      return [];
    } catch (error) {
      if (!(error instanceof MaceKenError)) throw error;
      return [
        { kind: "invalid-kind", message: `no key of ${path} can be made: ${error.message}`, remedy: error.remedy },
      ];
    }
  });
}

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
