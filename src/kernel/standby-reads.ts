/**
 * Replica reads: answers read-only messages from the state of a node that runs elsewhere, while its log is still being
 * loaded turn by turn. If a handler or a hook changes the state anyway, the change is undone.
 */
import { MaceKenError } from "../base/error.ts";
import type { Outcome } from "../base/rejection.ts";
import { Writer } from "../codec/writer.ts";
import { failureOutcome } from "../executor/parked-inputs.ts";
import type { TurnInput } from "../turn/contract/turn-input.ts";
import type { ExternalRequest } from "./contract/kernel-input.ts";
import type { Kernel } from "./kernel.ts";
import { coreOf, type KernelCore } from "./kernel-core.ts";
import type { KernelLoader, LogWatch } from "./kernel-loader.ts";
import { isDiskNeed, type TurnResult } from "../turn/contract/turn-result.ts";
import { LiveRead, type LiveReads, topics } from "../turn/state/live-reads.ts";
import type { NodeState } from "../turn/state/node-state.ts";
import { sleeperKey } from "../turn/sorted/sleeper-format.ts";
import { reachableFrom } from "../turn/work/key-of-work.ts";

export class StandbyReads {
  readonly #kernel: KernelCore;
  readonly #loader: KernelLoader;
  readonly #changes: StandbyChanges;
  readonly #writer = new Writer();
  /** The turn up to which volatile fields are up to date. */
  #turn = 0;

  /** The loader must have loaded a state, and have made it readable with `heap.show()`. */
  constructor(given: Kernel, loader: KernelLoader) {
    const kernel = coreOf(given);
    this.#kernel = kernel;
    this.#loader = loader;
    this.#changes = new StandbyChanges(kernel.executor.liveReads, () => loader.state);
    loader.watch(this.#changes);
  }

  /**
   * `wallMs` is the machine's time. Returns undefined if the message may write, waits for something, or may be the call
   * of another user, or if it needs a sorted file that cannot be read here: only the node itself can answer that.
   */
  answer(request: Omit<ExternalRequest, "kind" | "request">, wallMs: number): Outcome<unknown> | undefined {
    const { executor, options } = this.#kernel;
    const service = options.app.nameOf(request.service);
    if (service === undefined || request.repetition?.mustBeKnown === true) return undefined;
    const now = this.#loader.nowAt(wallMs);
    const failure = this.renew(wallMs);
    if (failure !== undefined) return failure;
    const failedReads = executor.sorted.failures.counts.read;
    const { method, args, via, caller, accepts } = request;
    const sender = caller === undefined ? { kind: via } : { kind: via, user: caller.user };
    const origin = { kind: "external", request: 0, key: null, hasSession: request.session !== undefined } as const;
    const message = { service, method, args, origin, sender };
    const result = this.#run({ kind: "request", request: message, accepts, mustRead: request.mustRead || true }, now);
    if (request.mustRead instanceof LiveRead) this.#changes.subscribeToContent(request.mustRead, service);
    // The program may have caught the error, and answered as if there were no such data.
    if (executor.sorted.failures.counts.read > failedReads) return undefined;
    if (result.kind === "waiting") return undefined;
    if (result.kind === "failed") return failureOutcome(result.error);
    const outcome = result.outputs.answers[0]?.outcome;
    return outcome !== undefined && !outcome.ok && mayWrite(outcome.error) ? undefined : outcome;
  }

  /** Brings volatile fields up to date. Returns the error as an outcome if that fails. */
  renew(wallMs: number): Outcome<unknown> | undefined {
    const { executor, executed } = this.#kernel;
    if (this.#turn === executed) return undefined;
    executor.forgetRestarts();
    const run = (): void => this.#loader.renewVolatiles();
    const made = this.#run({ kind: "system", what: "volatile fields", run }, this.#loader.nowAt(wallMs));
    if (made.kind === "failed") return failureOutcome(made.error);
    if (made.kind === "waiting") return isDiskNeed(made.need) ? undefined : failureOutcome(made.need.error);
    this.#turn = executed;
    return undefined;
  }

  #run(input: TurnInput, now: number): TurnResult {
    const { executor, executed, lastId } = this.#kernel;
    return executor.runOnStandby(input, this.#writer, { now, turnNumber: executed, lastId });
  }
}

function mayWrite(error: unknown): boolean {
  return error instanceof MaceKenError && error.code === "MK_HTTP_METHOD";
}

/** A sleeping key changes only after its entry has been deleted from the sorted files, or with its entry in the write buffer. */
const deletionOf = (entry: string): string => `deleted ${entry}`;

/**
 * Tells the live queries of a standby what the turns of the log change (turn/state/live-reads.ts). A record does not say
 * which key its turn was for, so a query subscribes to the objects of its key, and each patch publishes its objects.
 */
class StandbyChanges implements LogWatch {
  readonly #reads: LiveReads;
  readonly #state: () => NodeState;
  /** The entries of the sorted files that the present turn has changed, and the list of files before that turn. */
  #entries: string[] = [];
  #files: object | undefined;

  constructor(reads: LiveReads, state: () => NodeState) {
    this.#reads = reads;
    this.#state = state;
  }

  /** Call it after a run, which has subscribed to the name of its service. */
  subscribeToContent(read: LiveRead, name: string): void {
    const state = this.#state();
    const service = state.keyed?.get(name);
    this.#files = state.sorted?.files;
    if (service === undefined) this.#reads.subscribe(read, deletionOf(sleeperKey(name)));
    else for (const object of reachableFrom(state, [service], service)) this.#reads.subscribe(read, object);
  }

  image(object: object): void {
    this.#reads.publish(object);
  }

  entry(collection: object, _kind: unknown, key: unknown): void {
    if (!this.#reads.isActive) return;
    const { keyed, sorted } = this.#state();
    if (collection === keyed) this.#reads.publish(topics.key(key as string));
    else if (collection === sorted?.deleted || collection === sorted?.buffer?.entries)
      this.#entries.push(key as string);
    else this.#reads.publish(collection);
  }

  turn(): void {
    if (!this.#reads.isActive) return;
    this.#publishEntries();
    this.#reads.publish(topics.named);
    for (const root of this.#state().erasing ?? []) this.#reads.publish(topics.below(root));
  }

  /** A turn that lists a file only moves entries. */
  #publishEntries(): void {
    const files = this.#state().sorted?.files;
    if (files === this.#files) for (const entry of this.#entries) this.#reads.publish(deletionOf(entry));
    this.#entries = [];
    this.#files = files;
  }
}
