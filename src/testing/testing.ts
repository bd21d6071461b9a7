/**
 * `maceken/testing`: a test starts a system of nodes in memory, calls them, and decides when time passes and what
 * fails.
 */
import type { WorldDefinition } from "../sim/world/world-definition.ts";
import type { Apps, System, SystemOptions } from "./system-types.ts";
import { systemOf } from "./system-under-test.ts";

export type {
  Addresses,
  At,
  Backup,
  CrashOptions,
  FailedWork,
  KeyedNodes,
  Sent,
  System,
  SystemOptions,
} from "./system-types.ts";

/**
 * Starts a system of nodes for a test. It runs your services as in production, in memory: without ports, files and waiting. Time passes only in `advance`.
 * Throws what `startNode` would throw if an app cannot start.
 *
 * After each turn, all objects are checked for writes that the compiler did not see. With thousands of objects, that
 * takes most of a test's time. The end of a block with `await using` has no line, so dead letters that are found there
 * are reported at the call of `startSystem`.
 * @example
 * await using system = await startSystem({ bank });
 * await system.client("bank/bank").balance("ann");
 * await system.advance("1 d");
 * console.log(system.read("bank/bank").balance("ann"));
 */
export function startSystem<const A extends Apps>(apps: A, options?: SystemOptions<A>): Promise<System<A>>;
/**
 * Starts the nodes of a world, as `maceken simulate` and `maceken check` take it from a file. Its `always` properties are checked after each turn: the test
 * fails if one does not hold, or if a handler throws anything but a Rejection. Effects without a fake have the outcomes that the world gives them.
 * `startSystem<typeof nodes>(world)` types the system, if the file of the world exports its `nodes`.
 * @example
 * const shop = world({
 *   nodes: { bank },
 *   properties: [
 *     always("nobody owes", (view) =>
 *       view.services<Bank>("bank").every((bank) => bank.balance("ann") >= 0),
 *     ),
 *   ],
 * });
 * await using system = await startSystem(shop);
 * await system.advance("1 d");
 */
export function startSystem<A extends Apps = Apps>(
  // TypeScript reports only why the last overload fails. This one admits apps too, so that the error names the faulty option.
  world: WorldDefinition | (Apps extends A ? never : A),
  options?: SystemOptions<A>,
): Promise<System<A>>;
export async function startSystem(given: object, options?: object): Promise<object> {
  return systemOf(given, options);
}
