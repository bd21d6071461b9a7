/**
 * `startNode({ parts })`: all parts of a node in this process, each started as if it were alone. Part 0 represents the node,
 * because any part answers any request.
 */
import { MaceKenError } from "../base/error.ts";
import { validatePartCount } from "../base/part.ts";
import type { MaceNode } from "./clients/mace-node.ts";
import { nodeInternals, standFor } from "./node.ts";
import type { GivenNodeOptions } from "./running/node-options.ts";
import type { RunningNode } from "./running/running-node.ts";

type Start<S> = (options: GivenNodeOptions<S>, earlier: readonly RunningNode[]) => Promise<MaceNode<S>>;

/** `earlier` is passed on to the start of part 0 (see `start` in node.ts). Errors: see startNode. */
export async function startAllParts<S>(
  { parts, ...options }: GivenNodeOptions<S>,
  earlier: readonly RunningNode[],
  start: Start<S>,
): Promise<MaceNode<S>> {
  const count = validatePartCount(parts, "`parts`");
  if (options.part !== undefined || (count > 1 && options.takeOver === true))
    throw new MaceKenError("MK_USAGE", `\`parts\` cannot be combined with \`${options.part ? "part" : "takeOver"}\``, {
      remedy:
        "`parts` runs all parts in this process. To give each its own process, use `part` or `maceken run --parts`.",
    });
  const first = await start({ ...options, part: `0/${count}` }, earlier);
  const others: MaceNode<S>[] = [];
  // The other parts stop last, so that requests which part 0 has forwarded still get their answers.
  nodeInternals(first).opened.defer(async () => void (await Promise.all(others.map((each) => each.stop()))));
  try {
    for (let index = 1; index < count; index++)
      others.push(await start({ ...options, part: `${index}/${count}`, http: undefined, admin: undefined }, []));
  } catch (error) {
    await first.stop();
    throw error;
  }
  nodeInternals(first).siblings.push(...others.map(nodeInternals));
  const whole = Object.create(first, { part: { value: undefined } }) as MaceNode<S>;
  standFor(whole, first);
  return whole;
}
