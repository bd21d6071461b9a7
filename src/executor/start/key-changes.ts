/** Relates the changed classes of a start to the kinds of keys, and to their `upgraded`. */
import { MaceKenError } from "../../base/error.ts";
import { type ClassRecord, shortName } from "../../heap/classes/class-record.ts";
import { classOf, resolveClass } from "../../heap/classes/class-registry.ts";
import { findField } from "../../heap/loading/field-moves.ts";
import type { ClassChange } from "../../heap/loading/outdated-objects.ts";
import type { KindDefinition } from "../../service/kinds.ts";
import { methodOf } from "../../service/service-class.ts";
import { Service } from "../../service/service.ts";
import {
  accessesOfUpgraded,
  changedByUpgraded,
  type KeyChanges,
  writtenNames,
} from "../../lists/rebuild/changed-fields.ts";
import type { SleeperPlan } from "./sleeper-plan.ts";
import type { UpgradeFacts } from "./upgrade-facts.ts";

export class ChangesOfStart {
  readonly #changes: readonly ClassChange[];
  readonly #sleepers: SleeperPlan;
  /** The version of the data, if that of the app is higher. */
  readonly #from: number | undefined;
  readonly #isTakeBack: boolean;
  /** The prototypes of the changed classes that are services, by the names of the classes. */
  readonly #services = new Map<string, object>();

  /** `version`: that of the app. */
  constructor({ changes, changesAsleep, fromVersion }: UpgradeFacts, sleepers: SleeperPlan, version: number) {
    this.#changes = [...changes, ...changesAsleep];
    this.#sleepers = sleepers;
    this.#from = fromVersion < version ? fromVersion : undefined;
    this.#isTakeBack = fromVersion > version;
    for (const { name } of this.#changes) {
      const record = resolveClass(name);
      if ("type" in record && record.type.prototype instanceof Service) this.#services.set(name, record.type.prototype);
    }
  }

  ofKind({ type }: KindDefinition): KeyChanges {
    const own = this.#changes.filter(({ name }) => name === classOf(type)?.name);
    // Nothing says which keys hold objects of the classes that are no services.
    const others = this.#changes.filter(({ name }) => !this.#services.has(name));
    const from = this.#lowestFrom(type.prototype);
    const accesses = from === undefined ? [] : accessesOfUpgraded(type.prototype, from);
    return {
      byClasses: [...own, ...others].flatMap(changedFieldsOf),
      renames: commonRenames(own),
      byUpgraded: from === undefined ? undefined : changedByUpgraded(type, from),
      namedByUpgraded: writtenNames(accesses),
      mutated: accesses.flatMap(({ kind, name }) => (kind === "mutate" ? name! : [])),
      isNewVersion: this.#from !== undefined,
      isTakeBack: this.#isTakeBack,
      usesKey: accesses.length > 0,
    };
  }

  /** Errors: MK_UPGRADE_FAILED if the `upgraded` of a new version reads a field that is gone by then, and so would lose its value. */
  refuseLateReads(): void {
    for (const { name, renamed = {} } of this.#from === undefined ? [] : this.#changes) {
      const prototype = this.#services.get(name);
      const from = prototype && this.#lowestFrom(prototype);
      if (from === undefined) continue;
      for (const { kind, name: field } of accessesOfUpgraded(prototype!, from))
        if (
          kind === "read" &&
          Object.hasOwn(renamed, field!) &&
          findField(resolveClass(name) as ClassRecord, field!) === undefined
        )
          throw lateRead(shortName(name), field!, renamed[field!]!);
    }
  }

  /** The lowest version with which a service of this class has to run `upgraded`. Undefined if none has to. */
  #lowestFrom(prototype: object): number | undefined {
    if (methodOf(prototype, "upgraded") === undefined) return undefined;
    const asleep = this.#sleepers.shapes.filter(({ shape }) => shape.record!.type.prototype === prototype);
    const versions = [this.#from, ...asleep.map(({ now }) => now.upgradeFrom)].filter((each) => each !== undefined);
    return versions.length === 0 ? undefined : Math.min(...versions);
  }
}

function changedFieldsOf({ added, dropped, renamed = {} }: ClassChange): string[] {
  return [...added, ...dropped, ...Object.entries(renamed).flat()].filter((name) => name !== null);
}

function commonRenames(changes: readonly ClassChange[]): Map<string, string> {
  const renames = new Map<string, string>();
  for (const [from, to] of Object.entries(changes[0]?.renamed ?? {}))
    if (to !== null && changes.every(({ renamed }) => renamed?.[from] === to)) renames.set(from, to);
  return renames;
}

function lateRead(className: string, field: string, newName: string | null): MaceKenError {
  const message = `upgraded() of ${className} reads ${field}, which renamedFields ${newName === null ? "deletes" : "renames"} first`;
  const remedy =
    newName === null ? "Remove that entry, and delete the field at the end of upgraded()." : `Read ${newName}.`;
  return new MaceKenError("MK_UPGRADE_FAILED", message, { remedy });
}
