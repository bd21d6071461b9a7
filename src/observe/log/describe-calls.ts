/**
 * Describes what a turn has done to suspended calls, from the changes of their frames, promises and events. The log is
 * read without the app's code, so frames have their fields but no methods.
 */
import { DurablePromise, pending, rejected } from "../../async/durable-promise.ts";
import { Join } from "../../async/promise-joins.ts";
import { isFrame, titleOfFrame } from "../../async/suspended-calls.ts";
import { firstLine, MaceKenError, nameAndMessageOf } from "../../base/error.ts";
import { splitHandler } from "../../base/service-key.ts";
import { whoWaitsFor } from "../../turn/contract/who-waits.ts";
import { type NodeState, ReplyState } from "../../turn/state/node-state.ts";
import type { View } from "../format/view.ts";
import { rootName } from "../state/describe-patch.ts";
import type { GraphPaths } from "../state/graph-paths.ts";

/** A change in the system's tables, with the stored name of the service concerned. */
export interface TableChange {
  readonly text: string;
  readonly service?: string;
  /** The arguments of an effect or a message, which `text` shortens. */
  readonly args?: View;
  /** The turn has sent this message to `service`. */
  readonly isSent?: true;
}

export class CallDescriber {
  /** The services whose calls the turn has continued or ended. */
  readonly services = new Set<string>();
  readonly #paths: GraphPaths;
  readonly #state: NodeState;
  readonly #keep: (text: string, service: string | undefined) => void;

  constructor(paths: GraphPaths, state: NodeState, keep: (text: string, service: string | undefined) => void) {
    this.#paths = paths;
    this.#state = state;
    this.#keep = keep;
  }

  /** Describes the change of a frame, a promise or a join. Returns false for any other object. */
  take(object: object, before: ReadonlyMap<string, unknown>): boolean {
    if (isFrame(object)) this.#note(this.#serviceOfFrame(object));
    else if (!(object instanceof DurablePromise)) return object instanceof Join || this.#isResultOfJoin(object);
    else if (before.get("state") === pending && object.state !== pending) this.#settled(object, before);
    return true;
  }

  /** Whether this is the array in which a join collects its results, and no service has stored it. */
  #isResultOfJoin(object: object): boolean {
    const isOfJoin = Array.isArray(object) && this.#paths.parentsOf(object).some((parent) => parent instanceof Join);
    return isOfJoin && this.serviceOf(object) === undefined;
  }

  /** Describes a wait that begins. */
  waits(promise: DurablePromise, what: string): void {
    const waiter = whoWaitsFor(promise, this.#state.services);
    const { service } = splitHandler(waiter);
    const named = this.#paths.hasName(service) ? service : undefined;
    this.#keep(
      `${waiter} waits for ${what}`,
      this.serviceOf(promise.owner) ?? named ?? this.#serviceOfFrame(promise.waiters),
    );
  }

  /** The service that is this object, or that holds it. */
  serviceOf(object: unknown): string | undefined {
    const name = typeof object === "object" && object !== null ? this.#paths.locate(object).name : undefined;
    return name === rootName ? undefined : name;
  }

  #serviceOfFrame(frame: unknown): string | undefined {
    const { $this, $awaits } = (frame ?? {}) as { readonly $this?: unknown; readonly $awaits?: DurablePromise | null };
    return this.serviceOf($awaits?.owner) ?? this.serviceOf($this);
  }

  #settled(promise: DurablePromise, before: ReadonlyMap<string, unknown>): void {
    const source = before.get("source") as object | null;
    const service =
      this.serviceOf(promise.owner) ?? this.#serviceOfFrame(source) ?? this.#serviceOfFrame(before.get("waiters"));
    this.#note(service);
    if (promise.state !== rejected || source === null) return;
    const { value } = promise;
    const error = firstLine(value instanceof MaceKenError ? String(value) : nameAndMessageOf(value));
    const what = isFrame(source) ? titleOfFrame(source) : source instanceof ReplyState ? source.what : undefined;
    // Joins only pass on the errors of their operands.
    if (what !== undefined || promise.hasTimeLimit) this.#keep(`${what ?? "a wait"} failed: ${error}`, service);
  }

  #note(service: string | undefined): void {
    if (service !== undefined) this.services.add(service);
  }
}
