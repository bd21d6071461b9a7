/**
 * Brings node time in line with the machine's clocks (kernel-clock.ts). This happens inside turns, so that the facts
 * that the next start needs are stored durably and timers keep the time they have left. Changes are also reported to
 * the operator.
 */
import { span as exactSpan } from "../../base/span.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { KernelContext } from "../context/kernel-context.ts";
import type { KernelClock, TimerShift } from "../time/kernel-clock.ts";
import type { TimeOfStep } from "../contract/kernel-input.ts";
import type { RecordedTime } from "../time/time-away.ts";
import type { TurnQueue } from "./turn-queue.ts";
import { shiftOf } from "../../turn/sorted/sleeping-timers.ts";

export interface KeeperPorts extends KernelContext {
  readonly queue: TurnQueue;
}

export class ClockKeeper {
  readonly #ports: KeeperPorts;
  /** Timers up to this number existed when the process started. */
  #olderId = 0;
  #isTurnQueued = false;

  constructor(ports: KeeperPorts) {
    this.#ports = ports;
  }

  /** Called after recovery. The function that it returns must run inside the first turn. */
  resume(time: TimeOfStep, recorded: RecordedTime): () => void {
    const { clock, state, lastId } = this.#ports;
    const shift = clock.begin(time, { ...recorded, stored: state.clock });
    this.#olderId = lastId;
    if (clock.offMs !== 0 && time.machine !== undefined) this.#note(offText(clock.offMs));
    return () => this.#storeAndShiftTimers(shift);
  }

  /** Queues a turn in which node time follows the wall clock, which was set and has been steady since. */
  follow(): void {
    const { clock, queue } = this.#ports;
    if (this.#isTurnQueued) return;
    this.#isTurnQueued = true;
    queue.addSystem({
      kind: "system",
      what: "node time follows the machine's clock",
      run: () => {
        this.#isTurnQueued = false;
        if (!clock.isToBeSet) return;
        const { offMs } = clock;
        const shift = clock.set();
        this.#storeAndShiftTimers(shift);
        if (offMs !== 0) this.#note(shift.ms > 0 ? forwardText(shift.ms) : backText(clock, offMs));
      },
    });
  }

  #storeAndShiftTimers({ ms, olderMs }: TimerShift): void {
    const { clock, state, queue } = this.#ports;
    if (clock.stored !== undefined) touch(state).clock = clock.stored;
    if (ms === 0 && olderMs === 0) return;
    const shift = { olderId: this.#olderId, olderMs, ms };
    if (state.sleep !== undefined) touch(state.sleep).shifts = [...state.sleep.shifts, shift];
    for (const timer of state.timers.values()) {
      const byMs = shiftOf(timer, shift);
      if (byMs !== 0) touch(timer).dueAt += byMs;
    }
    queue.timersMoved();
  }

  #note(message: string): void {
    this.#ports.note({ level: "warn", message });
  }
}

const span = (ms: number): string => exactSpan(Math.round(ms / 1000) * 1000);

function offText(offMs: number): string {
  const far = span(Math.abs(offMs));
  return offMs > 0
    ? `the machine's clock is ${far} ahead of this node's time, which follows it once the clock has been steady for some seconds`
    : `the machine's clock is ${far} behind this node's time, which never goes back`;
}

function forwardText(ms: number): string {
  return `the machine's clock was set: this.turn.now() went forward by ${span(ms)}, and timers keep the time they had left`;
}

function backText({ aheadMs }: KernelClock, offMs: number): string {
  const what = `the machine's clock was set back: this.turn.now() is ${span(-offMs)} ahead of it and never goes back`;
  return aheadMs > 0 ? `${what}, but runs 5 % slower until they agree` : `${what}, so it continues as before`;
}
