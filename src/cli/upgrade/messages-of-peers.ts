/**
 * Which messages other nodes have sent lately, as far as the log still shows them, and which of these a new version would
 * refuse. Messages in flight are in the data of the other nodes, and are likely to be of the same kinds.
 */
import { splitHandler } from "../../base/service-key.ts";
import type { LogWatch, RecordHead } from "../../kernel/kernel-loader.ts";
import { handlerLabelOf } from "../../node/watching/service-labels.ts";
import { joinedBy } from "../../observe/state/merged.ts";
import type { AppDefinition } from "../../service/app.ts";
import { entryOf } from "../../service/message-table.ts";
import { classOfService } from "../../service/service-class.ts";
import type { SleeperPlan } from "../../executor/start/sleeper-plan.ts";
import type { UpgradeWarning } from "../../executor/start/upgrade-facts.ts";
import type { NodeState } from "../../turn/state/node-state.ts";
import { findService } from "../../turn/state/service-table.ts";

export interface RefusedMessages {
  /** `bank.transfer`. */
  readonly what: string;
  readonly count: number;
  readonly from: readonly string[];
}

export class MessagesOfPeers implements LogWatch {
  /** For each `service.method`, the channel of every message that called it. */
  readonly #seen = new Map<string, number[]>();

  image(): void {}
  entry(): void {}

  turn({ consumed, label }: RecordHead): void {
    const name = consumed === undefined ? undefined : /^(?:set aside )?(\S+\.\S+)$/.exec(label ?? "")?.[1];
    if (name === undefined) return;
    this.#seen.getOrInsert(name, []).push(consumed!);
  }

  /**
   * The messages for which the services in `state` have no handler. `asleep` knows the classes of the keys that are on
   * disk.
   */
  refusedBy(state: NodeState, peerAt: (channel: number) => string, asleep?: SleeperPlan): RefusedMessages[] {
    return [...this.#seen]
      .filter(([what]) => !hasHandler(state, asleep, what))
      .map(([what, channels]) => ({ what, count: channels.length, from: [...new Set(channels)].map(peerAt) }));
  }
}

/** Joins the entries of the keys of each kind, of which a busy node has thousands. */
export function refusedByKind(refused: readonly RefusedMessages[], app: AppDefinition): RefusedMessages[] {
  const labelled = refused.map((each) => ({ ...each, what: handlerLabelOf(app, each.what) }));
  return joinedBy<RefusedMessages>(({ what }) => what)([labelled]);
}

export function removedMessageWarning({ what }: RefusedMessages): UpgradeWarning {
  return {
    kind: "message-removed",
    message: `peers have lately sent ${what}, which this version lacks`,
    remedy: "Keep the message until its callers are deployed without it. After that, you can ignore this warning.",
  };
}

function hasHandler(state: NodeState, asleep: SleeperPlan | undefined, what: string): boolean {
  const { service: name, method } = splitHandler(what);
  const service = findService(state, name) ?? asleep?.code.specimenOfKey(name);
  // A keyed service may be created when its next message arrives.
  if (service === undefined) return state.keyed !== undefined;
  return entryOf(classOfService(service), method) !== undefined;
}
