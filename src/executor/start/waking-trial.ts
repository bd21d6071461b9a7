/** Wakes one sleeping key in a turn that will be undone, to find out before a deployment whether it can wake. */
import type { MaceKenError } from "../../base/error.ts";
import type { KeyedServices } from "../../keys/life/keyed-services.ts";
import { finishEntered } from "../../keys/life/finishing.ts";
import { mustWait } from "../../turn/running/needs.ts";
import type { ActiveTurn } from "../../turn/running/active-turn.ts";
import type { StoredSubgraph } from "../../heap/loading/subgraph-reader.ts";
import { describeFailure } from "../../keys/sleep/woken-upgrade.ts";
import type { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import type { WakingWatch } from "../../turn/current/entered-keys.ts";
import type { TimerState } from "../../turn/state/node-state.ts";

export interface WakingTrial extends WakingWatch {
  /** Called before the turn is undone, unless it has failed or the key is being erased. */
  done(subgraph: StoredSubgraph, outputs: TurnOutputs): void;
  /** If this is given, the key may be awake, and its `restarted()` runs too. Gets the periodic timers that it has then. */
  restarted?(timers: readonly TimerState[]): void;
}

/** Returns why the key cannot wake; undefined if it can. */
export function wakeOnTrial(
  turn: ActiveTurn,
  keyed: KeyedServices,
  name: string,
  trial: WakingTrial,
): MaceKenError | undefined {
  const { heap } = turn.host;
  let subgraph: StoredSubgraph | undefined;
  const loaded = (stored: StoredSubgraph): void => {
    subgraph = stored;
    trial.loaded(stored);
  };
  try {
    turn.entered.beginTrial({ ...trial, loaded });
    keyed.wake(turn, name);
    const service = trial.restarted && turn.state.keyed!.get(name);
    if (service !== undefined) {
      keyed.enter(turn, service);
      trial.restarted!([...turn.periodicTimersOf(service).set]);
    }
    turn.settleSends();
    finishEntered(turn, keyed.indexes, heap);
    if (turn.entered.currentKey !== undefined) heap.tryCommit();
    if (subgraph !== undefined) trial.done(subgraph, turn.outputs);
    return undefined;
  } catch (error) {
    return mustWait(turn, error) ? undefined : describeFailure(name, error);
  }
}
