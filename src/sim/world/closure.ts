/**
 * For properties: finds the services that can be reached by following refs from one to the next, like `successor*` in
 * Mace's properties. Reads only.
 */
import type { Address } from "../../base/address.ts";
import type { Ref } from "../../service/messages.ts";
import type { WorldView } from "./world-definition.ts";

/**
 * The addresses that can be reached from `start`, which is included, through the refs that `next` returns for each
 * service: `closure<Hop>(view, "a/hop", ({ next }) => [next])`. A service that is absent leads nowhere. Errors:
 * MK_WORLD_INVALID when the world has no service at an address that is reached.
 * @example
 * eventuallyAlways(
 *   "everybody is in the ring",
 *   (view) =>
 *     closure<Hop>(view, "a/hop", ({ next }) => [next]).size ===
 *     view.nodes.length,
 * );
 */
export function closure<T>(
  view: WorldView,
  start: Address,
  next: (service: T) => Iterable<Pick<Ref<unknown>, "address"> | null | undefined>,
): ReadonlySet<Address> {
  const reached = new Set([start]);
  for (const address of reached) {
    const service = view.service<T>(address);
    for (const ref of service === undefined ? [] : next(service)) if (ref != null) reached.add(ref.address);
  }
  return reached;
}
