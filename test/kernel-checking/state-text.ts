/**
 * The durable state of a kernel as a text: equal texts, equal states. Quick rather than complete (test/lib/exact.ts is complete): objects by
 * the order in which they are reached, collections in their order but for the system's own tables, whose order is nobody's business.
 */
import { refAddress } from "#maceken/codec/ref-value.js";
import type { KernelCore } from "#maceken/kernel/kernel-core.js";
import { countIdempotencyKeys } from "#maceken/turn/sorted/idempotency-counts.js";

type Fields = Record<string, unknown>;

export type StateSource = Pick<KernelCore, "state" | "lastId" | "heap" | "keys">;

const byKey = (a: unknown, b: unknown): number => ((a as string | number) < (b as string | number) ? -1 : 1);

/** It has the write buffer and the list of sorted files, but not the content of those files (sleeping/sorted-entries.ts). */
export function stateText(source: StateSource): string {
  return textOf(source, source.state as unknown as Fields);
}

/**
 * A text that is the same whichever keys sleep, for a node whose work has ended. It leaves out the rows of lists and the answers of
 * idempotency keys, which the tellers check with requests.
 */
export function textRegardlessOfSleep(source: StateSource): string {
  const { sorted, sleep, idempotency, lists, ...others } = source.state;
  const { inMemory, onDisk } = countIdempotencyKeys(source.state);
  const services = Array.from(source.keys.all(), (key) => [key.name, key.readService()] as const);
  const keyed = new Map(services.sort(([a], [b]) => byKey(a, b)));
  const fields = Object.entries({ ...others, keyed, keys: inMemory + onDisk });
  return textOf(source, Object.fromEntries(fields.sort(([a], [b]) => byKey(a, b))));
}

function textOf({ state, lastId, heap }: StateSource, fields: Fields): string {
  const numbers = new Map<object, number>();
  let text = `last ${lastId}\n`;
  const write = (value: unknown): void => {
    if (typeof value !== "object" || value === null) {
      text += typeof value === "string" ? `"${value}",` : `${String(value)},`;
      return;
    }
    const known = numbers.get(value);
    if (known !== undefined) {
      text += `@${known},`;
      return;
    }
    const address = refAddress(value);
    if (address !== undefined) {
      text += `ref ${address},`;
      return;
    }
    numbers.set(value, numbers.size);
    if (Array.isArray(value)) {
      text += `[${value.length}:`;
      // Holes and properties of its own show as what `in` finds.
      for (const key in value) {
        text += `${key}=`;
        write((value as unknown as Fields)[key]);
      }
      text += "],";
    } else if (value instanceof Map) writeMap(value);
    else if (value instanceof Set) {
      text += "set{";
      for (const each of value === state.sorted?.deleted ? [...value].sort() : value) write(each);
      text += "},";
    } else if (value instanceof Date) text += `date ${value.getTime()},`;
    else if (value instanceof Error) text += `${value.name} ${value.message},`;
    else if (ArrayBuffer.isView(value)) text += `bytes ${(value as Uint8Array).join(" ")},`;
    else {
      text += `${value.constructor?.name ?? ""}{`;
      for (const key in value) {
        text += `${key}:`;
        write((value as Fields)[key]);
      }
      text += "},";
    }
  };
  const writeMap = (map: ReadonlyMap<unknown, unknown>): void => {
    text += "map{";
    for (const [key, value] of heap.isUnordered(map) ? [...map].sort(([a], [b]) => byKey(a, b)) : map) {
      write(key);
      write(value);
    }
    text += "},";
  };
  for (const [key, value] of Object.entries(fields)) {
    // It describes the code, and no turn reads it.
    if (key === "outline") continue;
    text += `\n${key}: `;
    write(value);
  }
  const { secret } = (state.services.get("worker") ?? {}) as { secret?: number };
  return `${text}\nsecret ${String(secret)}`;
}
