/**
 * What the HTTP edge can know about a message before its turn runs: whether it exists, and whether it only reads. The edge uses this to
 * choose between the node and a framework's own routes, and to refuse a request early. The turn has the last word.
 */
import type { MaceKenError } from "../../base/error.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";
import { entryOf, requireEntry, requireMessageEntry } from "../../service/message-table.ts";
import type { MessageEntry, ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import type { MessageKind } from "./http-edge.ts";
import { type Route } from "./router.ts";

export class KnownMessages {
  readonly #kernel: KernelView;
  #findClasses: (() => ReadonlyMap<string, ServiceClass>) | undefined;
  #classes: ReadonlyMap<string, ServiceClass> | undefined;

  constructor(kernel: KernelView) {
    this.#kernel = kernel;
  }

  /** Gives a part the classes of the named services, which only part 0 has. `find` is called when they are first needed. */
  learn(find: () => ReadonlyMap<string, ServiceClass>): void {
    this.#findClasses = find;
  }

  kindOf(route: Route): MessageKind {
    // The request is refused later, because the node is not ready.
    if (!this.#kernel.hasState) return "reads";
    const type = this.#typeOf(route);
    // The turn refuses a GET of a message that writes.
    if (type === undefined) return this.#isUnknowable(route) ? "reads" : "unknown";
    const entry = entryOf(type, route.method);
    return entry === undefined ? "unknown" : entry.readOnly === true ? "reads" : "writes";
  }

  entryOf(route: Route): MessageEntry | undefined {
    const type = this.#kernel.hasState ? this.#typeOf(route) : undefined;
    return type && entryOf(type, route.method);
  }

  /** Why callers over HTTP have no such message; undefined if they do, or if only the turn can tell. */
  whyMissing(route: Route): MaceKenError | undefined {
    if (!this.#kernel.hasState) return undefined;
    const type = this.#typeOf(route);
    if (type === undefined && this.#isUnknowable(route)) return undefined;
    const request = { service: route.service, method: route.method, sender: { kind: "http" } } as const;
    try {
      if (type === undefined) requireMessageEntry(request, undefined);
      else requireEntry(request, type);
      return undefined;
    } catch (error) {
      return error as MaceKenError;
    }
  }

  #typeOf({ service, kind }: Route): ServiceClass | undefined {
    if (kind !== undefined) return kind.type;
    const { state, options } = this.#kernel;
    const name = options.app.nameOf(service);
    if (name === undefined) return undefined;
    const found = state.services.get(name) ?? state.keyed?.get(name);
    if (found !== undefined) return classOfService(found);
    if (!options.app.factories.has(name)) return options.app.kinds.keyOf(name)?.kind.type;
    this.#classes ??= this.#findClasses?.();
    return this.#classes?.get(name);
  }

  /** Whether the service may exist although its class is unknown, because it is in part 0. */
  #isUnknowable({ service }: Route): boolean {
    return this.#kernel.options.app.factories.has(service);
  }
}

/** The messages of a class that callers over HTTP may send. */
export function httpMessagesOf(type: ServiceClass): [method: string, entry: MessageEntry][] {
  return Object.keys(type.messages ?? {}).flatMap((method): [string, MessageEntry][] => {
    const entry = entryOf(type, method);
    return entry === undefined || entry.from === "peers" || entry.from === "program" ? [] : [[method, entry]];
  });
}
