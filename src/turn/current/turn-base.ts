/** What the files of this folder need of the running turn (running/active-turn.ts). */
import type { Sender } from "../../service/turn-context.ts";
import type { TurnOutputs } from "../contract/turn-outputs.ts";
import type { TurnPorts } from "../contract/turn-ports.ts";
import type { LocalMessage, NodeState, ReplyState } from "../state/node-state.ts";
import type { EnteredKeys } from "./entered-keys.ts";
import type { TurnHost } from "./turn-host.ts";
import type { TurnRequest } from "./turn-request.ts";
import type { HistoryDraft } from "../history/history-draft.ts";

export interface TurnBase {
  readonly host: TurnHost<TurnBase>;
  readonly ports: TurnPorts;
  readonly state: NodeState;
  readonly now: number;
  readonly turnNumber: number;
  readonly sender: Sender;
  readonly outputs: TurnOutputs;
  readonly entered: Readonly<EnteredKeys>;
  readonly request: Readonly<TurnRequest>;
  readonly history: HistoryDraft | undefined;
  /** The reply of a new call to this node or another one. */
  newReply(node: string, what: string): ReplyState;
  /** Adds a call, timer or effect that the turn starts to the turn's trace. */
  traced<T extends { trace?: string }>(begun: T): T;
  /** The owner for which a message of the node to itself counts. */
  sendingOwner(receiver: string | undefined): string;
  knownName(service: object): string | undefined;
  serviceName(service: object): string;
  addLocal(message: LocalMessage, sentBy?: string): void;
}
