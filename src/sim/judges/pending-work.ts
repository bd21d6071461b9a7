/**
 * Lists the work that is left in a world: to find out whether it is quiet, and to report what is stuck when it should
 * be.
 */
import { handlerOf } from "../../turn/contract/turn-input.ts";
import type { SimulatedClient } from "./simulated-client.ts";
import type { SimulatedMachine } from "../machines/simulated-machine.ts";
import { formatTarget } from "../world/format-values.ts";
import { everyEffect, everySuspendedCall, everyTimer } from "../world/whole-state.ts";

/** Maps a name, which stays the same while the work is pending, to a description. */
export type Pending = ReadonlyMap<string, string>;

/**
 * One-shot timers count if they are due within `timersWithinMs` by the clock of their node; periodic timers count only
 * if they are overdue.
 */
export function pendingWork(
  machines: ReadonlyMap<string, SimulatedMachine>,
  clients: Iterable<SimulatedClient>,
  timersWithinMs: number,
): Pending {
  const pending = new Map<string, string>();
  for (const machine of machines.values())
    if (!machine.hasDeparted) addNode(pending, machine, machines, timersWithinMs);
  for (const client of clients) {
    const call = client.calls[client.answers.length];
    if (call !== undefined && !client.callsDeparted)
      pending.set(
        `call ${client.name} ${client.answers.length}`,
        `${client.name} waits for the answer of ${formatTarget(`${call.node}/${call.service}.${call.method}`)}`,
      );
    else if (call === undefined && !client.isDone) pending.set(`again ${client.name}`, `${client.name} asks again`);
  }
  return pending;
}

function addNode(
  pending: Map<string, string>,
  { name, kernel, isReady }: SimulatedMachine,
  machines: ReadonlyMap<string, SimulatedMachine>,
  timersWithinMs: number,
): void {
  if (kernel === undefined || !isReady) {
    pending.set(`start ${name}`, `${name} has not come up`);
    if (kernel === undefined) return;
  }
  const { state } = kernel.view;
  if (kernel.view.durable < kernel.view.executed)
    pending.set(`durable ${name} ${kernel.view.executed}`, `turn ${kernel.view.executed} of ${name} is not durable`);
  for (const { peer, sent, acknowledged, executed, inbox } of kernel.view.channels.all()) {
    if (machines.get(peer)?.hasDeparted === true) continue;
    if (sent > acknowledged)
      pending.set(
        `message ${name} ${peer} ${acknowledged + 1}`,
        machines.has(peer)
          ? `message ${acknowledged + 1} of ${name} to ${peer} is not acknowledged`
          : `${name} waits for ${peer}, which is not in this world`,
      );
    if (inbox.length > 0)
      pending.set(
        `inbox ${name} ${peer} ${executed + 1}`,
        `message ${executed + 1} of ${peer} waits at ${name} for its turn`,
      );
  }
  for (const id of state.local.keys())
    pending.set(
      `local ${name} ${id}`,
      `a message of ${name} to itself: ${formatTarget(handlerOf({ kind: "local", id }, state))}`,
    );
  for (const effect of everyEffect(state))
    pending.set(`effect ${name} ${effect.key}`, `an effect of ${name}: ${effect.name}`);
  const until = kernel.view.clock.now + timersWithinMs;
  for (const { timer, handler } of everyTimer(state))
    if (timer.dueAt <= (timer.periodMs === 0 ? until : kernel.view.clock.now - timer.periodMs))
      pending.set(`timer ${name} ${timer.id} ${timer.dueAt}`, `a timer of ${name}: ${formatTarget(handler())}`);
}

/** The one-shot timer that is due first. */
export function nextTimer(
  machines: Iterable<SimulatedMachine>,
): { readonly inMs: number; readonly what: string } | undefined {
  let next: { readonly inMs: number; readonly what: string } | undefined;
  for (const { name, kernel, hasDeparted } of machines) {
    if (kernel === undefined || hasDeparted) continue;
    const { state, clock } = kernel.view;
    for (const { timer, handler } of everyTimer(state)) {
      const { dueAt, periodMs } = timer;
      const inMs = dueAt - clock.now;
      if (periodMs === 0 && inMs > 0 && inMs < (next?.inMs ?? Infinity))
        next = { inMs, what: `a timer of ${name}, ${formatTarget(handler())}` };
    }
  }
  return next;
}

/** Some periodic timers never stop. A world that has any is run for a while longer to show their effects. */
export function hasPeriodicTimers(machines: Iterable<SimulatedMachine>): boolean {
  return untilPeriodicTimersMs(machines) !== undefined;
}

/** How long it takes until every periodic timer is due, by the clock of its node. Undefined if there is none. */
export function untilPeriodicTimersMs(machines: Iterable<SimulatedMachine>): number | undefined {
  let ms: number | undefined;
  for (const { kernel, hasDeparted } of machines) {
    if (kernel === undefined || hasDeparted) continue;
    for (const { timer } of everyTimer(kernel.view.state))
      if (timer.periodMs > 0) ms = Math.max(ms ?? 0, timer.dueAt - kernel.view.clock.now);
  }
  return ms;
}

/** The async functions that wait, such as `shop/orders.place`. */
export function waitingHandlers(machines: Iterable<SimulatedMachine>): string[] {
  return [...machines].flatMap(({ name, kernel }) =>
    Array.from(kernel === undefined ? [] : everySuspendedCall(kernel.view.state), ({ what }) =>
      formatTarget(`${name}/${what}`),
    ),
  );
}
