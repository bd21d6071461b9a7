/**
 * Warns when a service has two periodic timers with the same method and arguments. It looks after the commit, because a
 * turn may set the new timer before it cancels the old one.
 */
import { classOfService } from "../../service/service-class.ts";
import type { ActiveTurn } from "../running/active-turn.ts";
import type { TimerState } from "../state/node-state.ts";
import { lastNameOf } from "../state/service-table.ts";
import { signatureOf } from "../state/timer-signatures.ts";

/** The periodic timers of one service by their signatures. Some of them may have been cancelled since. */
interface TimerIndex {
  readonly bySignature: Map<string, TimerState>;
  /** The index is built again after this many additions, so that cancelled timers do not pile up in it. */
  additionsLeft: number;
}

/** A turn also reports the timers that have fired or woken, so those of an earlier process are checked too, once. */
const checkedTimers = new WeakSet<TimerState>();
const indexes = new WeakMap<object, TimerIndex>();
/** An index is kept only if building it has scanned this many timers. */
const minIndexedTimers = 16;

export function warnOfDoubledTimers(turn: ActiveTurn): void {
  if (turn.ports.warnOnce === undefined) return;
  for (const timer of turn.outputs.timers) {
    if (timer.periodMs === 0 || checkedTimers.has(timer)) continue;
    checkedTimers.add(timer);
    const index = indexes.get(timer.service);
    if (index === undefined || index.additionsLeft === 0) buildIndex(turn, timer.service);
    else {
      index.additionsLeft--;
      addTimer(turn, index, timer);
    }
  }
}

function buildIndex(turn: ActiveTurn, service: object): void {
  const key = lastNameOf(service);
  const timers = (key === undefined ? undefined : turn.keys?.timersOf(key)) ?? [...turn.state.timers.values()];
  const index: TimerIndex = { bySignature: new Map(), additionsLeft: timers.length };
  if (timers.length >= minIndexedTimers) indexes.set(service, index);
  else indexes.delete(service);
  if (timers.length === 1) return;
  for (const timer of timers) if (timer.service === service && timer.periodMs > 0) addTimer(turn, index, timer);
}

function addTimer({ state, ports }: ActiveTurn, { bySignature }: TimerIndex, timer: TimerState): void {
  const { service, method } = timer;
  const signature = signatureOf(timer, 100);
  const other = bySignature.get(signature);
  bySignature.set(signature, timer);
  if (other === undefined || other === timer || state.timers.get(other.id) !== other) return;
  ports.warnOnce!(
    `a service has several periodic timers that call ${classOfService(service).name}.${method} with the same arguments, ` +
      "and all of them fire. Outside of restarted(), `every` replaces only a timer with the same `name`. " +
      `\`maceken timers ls DIR --method ${method}\` lists them, and \`maceken timers cancel\` ends them`,
  );
}
