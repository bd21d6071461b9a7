/**
 * What a turn without the program's code makes ready (kernel/stopped-kernel.ts): functions of the program go on after the
 * next start, each because of a message of the node to itself. Whatever else waits is the system's, and goes on at once.
 */
import { DurablePromise, subscribe } from "../async/durable-promise.ts";
import type { CallFrame } from "../async/call-frame.ts";
import { takeJob, type Job } from "../async/ready-jobs.ts";
import { touch } from "../heap/changes/barrier.ts";
import { isOfUnloadedClass } from "../heap/classes/class-registry.ts";
import type { ActiveTurn } from "./running/active-turn.ts";
import { claim, ReplyState } from "./state/node-state.ts";
import { noteReturned } from "./returned-work.ts";

export function postponeFunctions(turn: ActiveTurn): void {
  for (let job = takeJob(); job !== undefined; job = takeJob()) {
    const { waiter, ok, value, promise } = job;
    if (isOfUnloadedClass(waiter)) postpone(turn, job);
    else waiter.settled(ok, value, promise);
  }
  turn.work.demandCaught();
}

function postpone(turn: ActiveTurn, { waiter, ok, value, promise }: Job): void {
  const frame = waiter as CallFrame;
  // As when a frame is called: it was cancelled since.
  if (frame.$awaits !== promise) return;
  const reply = new ReplyState(turn.nextId(), "", "an operator");
  const again = new DurablePromise(reply);
  claim(reply, { promise: again });
  turn.state.calls.set(reply.call, reply);
  touch(frame).$awaits = again;
  subscribe(again, frame);
  noteReturned(turn, reply.call, null);
  turn.addLocal({ call: reply.call, outcome: ok ? { ok, value } : ({ ok, error: value as Error } as never) });
}
