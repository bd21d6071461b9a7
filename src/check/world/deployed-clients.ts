/**
 * Decides which calls the clients of a world can make while it is deployed. A client follows the script of the new world.
 * While the old code runs, it may follow that of the old world instead. If the two scripts are equally long, it may change
 * between them at each call. If not, it stays with the old one, and makes after the deployment only calls that both have.
 */
import { isDeepStrictEqual } from "node:util";
import type { WorldDefinition } from "../../sim/world/world-definition.ts";
import { phases } from "../node/node-moment.ts";
import type { ModelClients, NumberedCall } from "./model-clients.ts";
import type { ModelNode } from "./model-node.ts";
import type { StateLayout } from "./state-layout.ts";
import type { ModelDeployments } from "./model-deployments.ts";

interface CallingModel {
  readonly definition: WorldDefinition;
  readonly nodes: readonly ModelNode[];
  readonly clients: ModelClients;
  readonly layout: StateLayout;
}

/** A call with `isOptional` need not be made. */
export function possibleCalls(
  { definition, nodes, clients, layout }: CallingModel,
  deployments: ModelDeployments,
  state: Int32Array,
  client: number,
): readonly (NumberedCall & { readonly isOptional?: true })[] {
  const at = state[layout.client(client)]!;
  const { before, earlierApps } = deployments.deployment;
  const present = clients.next(client, clients.states.following(at, false));
  if (earlierApps !== undefined || clients.states.isWaiting(at)) return present === null ? [] : [present];
  const stage = deployments.stage(state);
  const isOnOld = clients.states.followsOld(at);
  if (stage === "new" && !isOnOld) return present === null ? [] : [present];

  const runsOld = ({ node }: NumberedCall): boolean =>
    nodes[node]!.isDeployed ? nodes[node]!.states.moment(state[node]!).phase !== phases.new : stage === "old";
  const [script = [], oldScript = []] = [definition, before].map((world) => world.clients.get(clients.names[client]!));
  const isAligned = script.length === oldScript.length || script.length * oldScript.length === 0;
  const old = clients.next(client, clients.states.following(at, true));
  if (isOnOld && !isAligned)
    return old !== null && (runsOld(old) || script.some((call) => isDeepStrictEqual(call, old.call))) ? [old] : [];

  const made = clients.states.madeBy(at);
  const mayChange = isAligned || isDeepStrictEqual(script.slice(0, made), oldScript.slice(0, made));
  const mayCallOld = old !== null && mayChange && old.key !== present?.key && runsOld(old);
  const others = mayCallOld ? [{ ...old, isOptional: true } as const] : [];
  if (present === null) return others;
  const node = nodes[present.node]!;
  const isRefusedIn = (number: number): boolean =>
    node.turns.get(number, present.event).some(({ isMismatch }) => isMismatch);
  if (!node.isDeployed || !runsOld(present) || !isRefusedIn(state[node.number]!)) return [present, ...others];
  // The deployment may never come, after a rollback has begun.
  const isComing = node.states.moment(state[node.number]!).phase === phases.old && deployments.isDue(state);
  if (!isComing) return mayCallOld ? [old] : [present];
  const isRefusedByBoth = node.turns.get(state[node.number]!, deployments.event).some(({ to }) => isRefusedIn(to));
  return isRefusedByBoth ? [present, ...others] : others;
}
