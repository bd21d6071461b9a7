/**
 * The services of a node, by name: those that the app lists, and those that it makes for keys. Finds a service, and the
 * name of one.
 */
import { Returned } from "../../heap/objects/mark.ts";
import type { AppDefinition } from "../../service/app.ts";
import { UseLink } from "./use-order.ts";

/** The tables of a node's state that hold services. */
interface ServiceTables {
  readonly services: ReadonlyMap<string, object>;
  readonly keyed?: ReadonlyMap<string, object>;
  readonly ended?: ReadonlyMap<object, { readonly name: string }>;
}

export function findService({ services, keyed }: ServiceTables, name: string): object | undefined {
  return services.get(name) ?? keyed?.get(name);
}

/** What the process knows about a keyed service: its name, and its place in the order of last use (keys/sleep/recent-keys.ts). */
export class KeyRecord extends UseLink {
  name: string;
  /** The index whose order has the key, if there is one. */
  orderedBy: object | undefined;

  constructor(name: string) {
    super();
    this.name = name;
  }
}

/** A service carries its record in a private field, like its mark in the heap. A table of a million keys would miss the processor's cache. */
class RecordField extends Returned {
  readonly #record: KeyRecord;

  constructor(service: object, name: string) {
    super(service);
    this.#record = new KeyRecord(name);
  }

  static get(service: object): KeyRecord | undefined {
    // A program may pass any value to `ref` in place of a service.
    return typeof service === "object" && service !== null && #record in service ? service.#record : undefined;
  }
}

export const keyRecordOf: (service: object) => KeyRecord | undefined = RecordField.get;

export function noteKeyed(service: object, name: string): void {
  const record = keyRecordOf(service);
  if (record === undefined) new RecordField(service, name);
  else record.name = name;
}

/** The tables all of whose names are noted. A turn notes each service that it makes, so they stay complete. */
const indexedTables = new WeakSet<object>();

/**
 * Call it for a state whose new services will all be noted. Without it, `nameOfService` searches all keys for each object that it does not
 * know. `see` is called for each key, which saves the caller a pass of its own.
 */
export function indexServiceNames(
  { keyed, ended }: ServiceTables,
  see?: (name: string, service: object) => void,
): void {
  if (keyed === undefined || (see === undefined && indexedTables.has(keyed))) return;
  keyed.forEach((service, name) => {
    noteKeyed(service, name);
    see?.(name, service);
  });
  for (const [service, { name }] of ended ?? []) noteKeyed(service, name);
  indexedTables.add(keyed);
}

/** Call it if the state may get services that are not noted. */
export function unindexServiceNames({ keyed }: ServiceTables): void {
  if (keyed !== undefined) indexedTables.delete(keyed);
}

/** The name that a keyed service has, or had before it ended. */
export function lastNameOf(service: object): string | undefined {
  return keyRecordOf(service)?.name;
}

/** The name under which this node has the service; undefined if it does not have it. */
export function nameOfService({ services, keyed }: ServiceTables, service: object): string | undefined {
  for (const [name, each] of services) if (each === service) return name;
  if (keyed === undefined) return undefined;
  const mayBeMissing = lastNameOf(service) === undefined && !indexedTables.has(keyed);
  if (mayBeMissing) for (const [name, each] of keyed) noteKeyed(each, name);
  const name = lastNameOf(service);
  return name !== undefined && keyed.get(name) === service ? name : undefined;
}

/** Whether this is one of the services that the app names. */
export function isNamed({ services }: ServiceTables, service: object): boolean {
  for (const each of services.values()) if (each === service) return true;
  return false;
}

/** All services. Also works for a log that is read without the app's code. */
export function* allServices({ services, keyed }: ServiceTables): Iterable<[name: string, service: object]> {
  yield* Map.prototype.entries.call(services) as Iterable<[string, object]>;
  if (keyed !== undefined) yield* Map.prototype.entries.call(keyed) as Iterable<[string, object]>;
}

/** The services that the app names and that belong into this state: in a node in parts, part 0 has them. */
export function namedServices({ part }: { readonly part?: { readonly index: number } }, app: AppDefinition): string[] {
  return part === undefined || part.index === 0 ? [...app.factories.keys()] : [];
}
