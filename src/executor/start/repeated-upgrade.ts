/**
 * Keeps `upgraded` from converting data twice. A take-back lowers the version of the data and undoes nothing, so a later upgrade would repeat
 * its steps. The code decides and no value does, because sleeping keys are upgraded after the start, and all parts have to agree.
 *
 * The operator's *consent* is a time. It counts only if the version has not changed since, so it cannot cover a later take-back.
 */
import { MaceKenError } from "../../base/error.ts";
import { formatGiven } from "../../base/visible-text.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { classOf } from "../../heap/classes/class-registry.ts";
import type { AppDefinition } from "../../service/app.ts";
import { classOfService } from "../../service/service-class.ts";
import type { NodeState, VersionHistory } from "../../turn/state/node-state.ts";
import type { StartNote } from "./upgrade-facts.ts";

/** Reads the option `repeatUpgrade`. An empty text, as from a variable of the environment, stands for none. Errors: MK_USAGE. */
export function parseConsent(given: unknown): number | undefined {
  if (!given) return undefined;
  const time = typeof given === "string" && /^\d{4}-\d\d-\d\dT[\d:.]+Z$/.test(given) ? Date.parse(given) : Number.NaN;
  if (!Number.isNaN(time)) return time;
  const message = `--repeat-upgrade and \`repeatUpgrade\` take a time, unlike ${formatGiven(given)}`;
  throw new MaceKenError("MK_USAGE", message, {
    remedy: "Run `maceken upgrade --dry-run` without the option. If the option is needed, the error has its value.",
  });
}

const takeBackNote: StartNote = {
  level: "warn",
  message:
    "the take-back undoes nothing that upgraded() has done. A newer version that would run it again needs --repeat-upgrade",
};

/** A start whose app has another version than the data. */
export class VersionChange {
  /** The version that was taken back, if this start would run steps of `upgraded` on what it has converted. */
  readonly repeats: number | undefined;
  readonly #state: NodeState;
  readonly #app: AppDefinition;
  readonly #from: number;
  readonly #history: VersionHistory;
  /** The names of the stored classes whose `upgraded` has steps for this start. */
  readonly #converting: readonly string[];

  /** `keys` has an object for each class of the keys, awake or asleep. */
  constructor(state: NodeState, app: AppDefinition, keys: readonly object[]) {
    const from = state.version;
    this.#state = state;
    this.#app = app;
    this.#from = from;
    this.#history = historyOf(state);
    const named = [...state.services].flatMap(([name, service]) => (app.factories.has(name) ? [service] : []));
    const converting = from > app.version ? [] : [...named, ...keys].filter((each) => hasSteps(each, from));
    this.#converting = [...new Set(converting.map((each) => classOfService(each).name))].sort();
    const { undone, unknownTo } = this.#history;
    const takenBack = Math.max(undone, unknownTo > from ? unknownTo : 0);
    this.repeats = takenBack > 0 && converting.length > 0 ? takenBack : undefined;
  }

  /** Call it in the first turn, before any code of the program. Errors: MK_UPGRADE_REPEATED. */
  admit(now: number, consentAt = 0): StartNote[] {
    const { version } = this.#app;
    const history = this.#history;
    const hasConsent = consentAt > history.changedAt;
    const changedAt = Math.max(Math.ceil(now), history.changedAt + 1, consentAt);
    if (this.repeats !== undefined && !hasConsent) throw this.#refusal(changedAt, consentAt > 0);
    const converts = version > this.#from && (this.#converting.length > 0 || convertsKeys(this.#app, this.#from));
    touch(this.#state).versions = {
      changedAt,
      highest: Math.max(history.highest, version),
      unknownTo: history.unknownTo,
      convertedTo: Math.max(history.convertedTo, converts ? version : 0),
      undone: converts ? 0 : history.undone,
    };
    if (version < this.#from && version < history.convertedTo) return [takeBackNote];
    if (this.repeats === undefined) return [];
    return [{ level: "warn", message: `${this.#describe("runs")}. --repeat-upgrade has allowed it` }];
  }

  #describe(verb: string): string {
    return `upgraded(${this.#from}) of ${this.#converting.join(", ")} ${verb} on data that may be converted already: version ${this.repeats} was taken back, which undid nothing, so a step may run a second time`;
  }

  #refusal(now: number, hasOldConsent: boolean): MaceKenError {
    const time = new Date(now).toISOString();
    const remedy = [
      "Remove the steps that have run, or make each safe to repeat, also those that only start timers, effects or messages.",
      "A safe step tests what its first run has left: `if (this.cents === undefined) this.cents = this.euros * 100;`.",
      `Then add --repeat-upgrade ${time} to the dry run, which shows what would change, and to the start.`,
      `In startNode, that is repeatUpgrade: "${time}". It allows this for the present take-back, and for no later one.`,
      ...(hasOldConsent ? ["The value that you have given is from before the last change of the version."] : []),
    ];
    return new MaceKenError("MK_UPGRADE_REPEATED", this.#describe("would run"), {
      details: { takenBack: this.repeats, classes: this.#converting, repeatUpgrade: time },
      remedy: remedy.join(" "),
    });
  }
}

/** The stored history, with what has happened since: a take-back, or changes of the version under a release that keeps no history. */
function historyOf({ versions, version, takenBack = 0 }: NodeState): VersionHistory {
  const stored = versions ?? { changedAt: 0, highest: 0, unknownTo: 0, convertedTo: 0, undone: 0 };
  const highest = Math.max(stored.highest, version, takenBack);
  return {
    ...stored,
    highest,
    unknownTo: highest > stored.highest ? highest : stored.unknownTo,
    undone: stored.convertedTo > version ? stored.convertedTo : stored.undone,
  };
}

/** A kind counts even while it has no keys, because those that are born later have the converted form too. */
function convertsKeys(app: AppDefinition, from: number): boolean {
  return [...app.kinds.all.values()].some(({ type }) => hasSteps(type.prototype, from));
}

/** Whether `upgraded(from)` of this object may do anything. Steps behind a test such as `from < 2` count only for those versions. */
function hasSteps(holder: object | null, from: number): boolean {
  if (holder === null) return false;
  const parent: object | null = Object.getPrototypeOf(holder);
  const own = Object.getOwnPropertyDescriptor(holder, "upgraded");
  if (typeof own?.value !== "function") return own?.get !== undefined || hasSteps(parent, from);
  const compiled = classOf({ prototype: holder })?.info?.upgraded;
  // A decorator or a mixin may have replaced the method.
  if (compiled === undefined || compiled.method !== own.value || from <= (compiled.stepsUpTo ?? Infinity)) return true;
  return (
    compiled.accesses.some(({ kind, upTo = Infinity }) => kind === "super" && from <= upTo) && hasSteps(parent, from)
  );
}
