/**
 * Performs the effects of a kernel, in order, on its log, its transport and its timers, and turns their results into inputs.
 * Answers and dials wait here until the lease on the log is certain (K1). Outputs that wait for durability wait in the kernel.
 */
import { unreachable } from "../base/assert.ts";
import { runIn } from "../base/async-context.ts";
import type { Outcome } from "../base/rejection.ts";
import type { KernelEffect } from "../kernel/contract/kernel-effect.ts";
import type { KernelInput } from "../kernel/contract/kernel-input.ts";
import { isExhaustion } from "../log/disk/log-error.ts";
import type { ForwardedRequests } from "./forwarded-requests.ts";
import type { DriverLoop, DriverPorts, Ownership, Scheduled } from "./ports.ts";
import type { SortedEffects } from "./sorted-effects.ts";

const defaultMaxAlarmMs = 10_000;
const blockReadRetryMs = 1_000;

/** What the performer needs of the event loop (driver.ts). */
export interface PerformerLoop extends DriverLoop {
  /** Adds an input that the loop feeds after the present effects. */
  queue(input: KernelInput): void;
  answer(request: number, outcome: Outcome<unknown>): void;
  /** Called when a block of an outbox is gone, which may make a snapshot worthwhile. */
  droppedBlock(): void;
}

export class EffectPerformer {
  readonly #ports: DriverPorts;
  readonly #loop: PerformerLoop;
  /** Undefined in a node in one piece. */
  readonly #forwarded: ForwardedRequests | undefined;
  /** Undefined in a node without sorted files. */
  readonly #sorted: SortedEffects | undefined;
  #alarm: Scheduled | undefined;
  /** Whether a step has left work for the next round of the event loop. */
  isTickQueued = false;
  answersAwaitingLease = 0;

  constructor(
    ports: DriverPorts,
    forwarded: ForwardedRequests | undefined,
    sorted: SortedEffects | undefined,
    loop: PerformerLoop,
  ) {
    this.#ports = ports;
    this.#forwarded = forwarded;
    this.#sorted = sorted;
    this.#loop = loop;
  }

  /**
   * Performs effects in the empty async context, because timers and sockets that they start may outlive the caller for
   * whom the kernel has just run.
   */
  perform(effects: readonly KernelEffect[]): void {
    if (effects.length === 0) return;
    runIn(undefined, () => {
      for (const effect of effects) this.#performOne(effect);
    });
  }

  #performOne(effect: KernelEffect): void {
    const { kernel, log, transport, effects } = this.#loop.node();
    switch (effect.kind) {
      case "append":
        log!.append(effect.bytes, effect.turn);
        break;
      case "transmit":
        if (!transport.write(effect.connection, effect.bytes))
          this.#loop.queue({ kind: "congested", connection: effect.connection });
        else if (effect.more) this.#loop.queue({ kind: "drained", connection: effect.connection });
        break;
      case "admit":
        transport.admit(effect.connection, effect.maxFrameBytes);
        if (effect.part !== undefined) this.#forwarded!.opened(effect.connection, effect.part);
        break;
      case "passed":
        this.#forwarded!.hear(effect.connection, effect.frame);
        break;
      case "writeBlock":
        this.#loop.queue({
          kind: "blockWritten",
          block: effect.block,
          isKept: log!.blocks.write(effect.block, effect.bytes),
        });
        break;
      case "readBlock":
        this.#readBlock(effect.block);
        break;
      case "dropBlock":
        log!.blocks.drop(effect.block);
        this.#loop.droppedBlock();
        break;
      case "writeAnswers": {
        const { file, bytes } = effect;
        const writtenInput = (isKept: boolean): KernelInput => ({ kind: "answersWritten", file, isKept });
        if (!log!.answers.write(file, bytes, (isKept) => this.#loop.step(writtenInput(isKept))))
          this.#loop.queue(writtenInput(false));
        break;
      }
      case "readAnswers":
        this.#loop.queue({ kind: "answersRead", file: effect.file, bytes: log!.answers.read(effect.file) });
        break;
      case "writeSorted":
        this.#sorted!.write(effect.file, effect.entries);
        break;
      case "mergeSorted":
        this.#sorted!.merge(effect.merge);
        break;
      case "keepSorted":
        this.#sorted?.keepOnly(effect.last, effect.needed);
        break;
      case "prefetch":
        this.#sorted!.prefetch(effect.files, effect.reads);
        break;
      case "pause":
        transport.pause(effect.connection);
        break;
      case "resume":
        transport.resume(effect.connection);
        break;
      case "close":
        transport.close(effect.connection);
        this.#forwarded?.closed(effect.connection);
        break;
      case "dial":
        this.#dial(effect.peer, effect.delayMs);
        break;
      case "answer": {
        const { ownership } = this.#ports;
        // Durability is not enough: without the lease, what a turn has read may be stale.
        if (ownership === undefined || ownership.isOurs) this.#loop.answer(effect.request, effect.outcome);
        else this.#answerWithLease(ownership, effect.request, effect.outcome);
        break;
      }
      case "outside":
        if (effect.hasRate && !kernel.admitTry(effect.key, this.#ports.clock.now())) this.#queueTick();
        else runIn(effect.context, () => effects.run(effect));
        break;
      case "throttled":
        this.#forwarded!.announce(effect.pause);
        break;
      case "rate":
        this.#forwarded!.sendRate(effect.connection, effect.message);
        break;
      case "askValues":
        effects.ask?.(effect.key, effect.position);
        break;
      case "abandon":
        effects.abandon?.(effect.key, effect.isConsumed);
        break;
      case "alarm":
        this.#setAlarm(effect.afterMs);
        break;
      case "again":
        this.#queueTick();
        break;
      case "note":
        this.#loop.node().onNote(effect.note);
        break;
      default:
        unreachable(effect, "unknown effect");
    }
  }

  #answerWithLease(ownership: Ownership, request: number, outcome: Outcome<unknown>): void {
    this.answersAwaitingLease++;
    ownership.whenOurs(() => {
      this.answersAwaitingLease--;
      this.#loop.orFail(() => this.#loop.answer(request, outcome));
    });
  }

  /**
   * If no file descriptor is left, the block is read later. After any other error the node must not go on without the
   * block.
   */
  #readBlock(block: number): void {
    const { blocks } = this.#loop.node().log!;
    try {
      this.#loop.step({ kind: "blockRead", block, bytes: blocks.read(block) });
    } catch (error) {
      if (!isExhaustion(error)) throw error;
      this.#ports.scheduler.after(blockReadRetryMs, () => {
        if (blocks.isKept(block)) this.#loop.orFail(() => this.#readBlock(block));
      });
    }
  }

  #dial(peer: string, delayMs: number): void {
    const { ownership, scheduler, peers } = this.#ports;
    const dial = (): void => {
      if (this.#loop.hasFailed()) return;
      const address = peers.get(peer);
      if (address !== undefined) this.#loop.node().transport.dial(peer, address);
      else this.#loop.step({ kind: "dialFailed", peer, reason: "it has not said where it listens" });
    };
    // Dial only with the lease, because a peer drops its other connection to this node, which may be that of the new
    // owner.
    const dialAsOwner = ownership === undefined ? dial : () => ownership.whenOurs(dial);
    if (delayMs === 0) dialAsOwner();
    else scheduler.after(delayMs, dialAsOwner);
  }

  #setAlarm(afterMs: number): void {
    const { scheduler, maxAlarmMs = defaultMaxAlarmMs } = this.#ports;
    scheduler.cancel(this.#alarm);
    // An early tick only sets the next alarm. It also notices that the machine was suspended, which Node's timers do
    // not count.
    this.#alarm = scheduler.after(Math.min(afterMs, maxAlarmMs), () => this.#loop.step({ kind: "tick" }));
  }

  #queueTick(): void {
    if (this.isTickQueued) return;
    this.isTickQueued = true;
    this.#ports.scheduler.nextRound(() => {
      this.isTickQueued = false;
      this.#loop.step({ kind: "tick" });
    });
  }

  stop(): void {
    this.#ports.scheduler.cancel(this.#alarm);
  }
}
