/**
 * Describes deferred messages for operators: calls that have not begun, because their guard is closed or their
 * `exclusive` group is locked. Reads between turns, and asks no guard.
 */
import { visibleLine } from "../../base/visible-text.ts";
import { idOf } from "../../heap/objects/mark.ts";
import { needsLock } from "../../service/message-table.ts";
import { classOfService } from "../../service/service-class.ts";
import type { RequestMessage } from "../../turn/state/node-state.ts";
import { findService } from "../../turn/state/service-table.ts";
import { requestText } from "./describe-payload.ts";
import { callReportOfKey } from "./key-reports.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";

export interface DeferredReport {
  /** Deferred messages and suspended calls are numbered separately. */
  readonly id: number;
  /** `gate.enter("ann")` */
  readonly what: string;
  /** The name of the node that has sent it, or else the kind of sender, such as `http`. */
  readonly from: string;
  /** `its guard`, `call 12 (bank.transfer), which has locked its exclusive group` */
  readonly waitsFor: string;
}

export function deferredReport(id: number, kernel: KernelView): DeferredReport {
  const request = kernel.state.deferred.get(id)!;
  const { kind, name = kind } = request.sender;
  return { id, what: requestText(request), from: kind === "node" ? name : kind, waitsFor: obstacleOf(request, kernel) };
}

function obstacleOf({ service, method }: RequestMessage, kernel: KernelView): string {
  const sleeper = kernel.keys.readLockedSleeper(service);
  const { state } = sleeper ?? kernel;
  const call = state.holds?.get(service)?.call;
  const receiver = findService(state, service);
  if (call === undefined || receiver === undefined) return "its guard";
  const id = sleeper === undefined ? idOf(call.promise) : callReportOfKey(sleeper, { promise: call.promise, call }).id;
  const lock = `call ${id} (${call.what}), which has locked its exclusive group`;
  const type = classOfService(receiver);
  // Without the app's code, nobody knows which messages belong to the group.
  if (type.exclusive === undefined) return `its guard, or for ${lock}`;
  return needsLock(type, method) ? lock : "its guard";
}

/** `deferred  gate.enter("ann"), from http, waits for its guard` */
export function deferredText({ what, from, waitsFor }: DeferredReport): string {
  return `${visibleLine(`deferred  ${what}, from ${from}, waits for ${waitsFor}`)}\n`;
}
