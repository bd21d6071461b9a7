/**
 * Two fields may hold the same object, so `upgraded` can change what a list reads without naming its field. The compiler cannot see that,
 * so a start looks for such objects in the keys of its sample.
 */
import { classOf } from "../../heap/classes/class-registry.ts";
import { findField, readField } from "../../heap/loading/field-moves.ts";
import type { KindDefinition } from "../../service/kinds.ts";
import { slices } from "../../service/list.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { reachableFrom } from "../../turn/work/key-of-work.ts";

/** The other fields that the kind's lists read, and that may change in this key when the objects in the fields `mutated` do. */
export function fieldsSharingObjects(
  state: NodeState,
  { lists }: KindDefinition,
  service: object,
  mutated: readonly string[],
): string[] {
  const objectsIn = (fields: readonly string[]): ReadonlySet<object> => {
    const values = fields.map((field) => storedValueOf(service, field));
    const roots = values.filter((value) => typeof value === "object" && value !== null);
    return reachableFrom(state, roots, service);
  };
  const changed = objectsIn(mutated);
  const listed = lists.flatMap(({ definition: { stamp } }) => slices.flatMap((slice) => stamp?.[slice].fields ?? []));
  const others = [...new Set(listed)].filter((field) => !mutated.includes(field));
  if (changed.has(service)) return others;
  return others.filter((field) => [...objectsIn([field])].some((object) => changed.has(object)));
}

/** Runs no getter. */
function storedValueOf(service: object, field: string): unknown {
  if (!field.startsWith("#")) return Object.getOwnPropertyDescriptor(service, field)?.value;
  const record = classOf({ prototype: Object.getPrototypeOf(service) as object });
  const slot = record && findField(record, field);
  return slot && readField(service, slot);
}
