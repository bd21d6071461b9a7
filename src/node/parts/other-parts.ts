/**
 * The other parts of a node, as the process of one part uses them: it exchanges operators' commands with them, and tells
 * live queries whether they can be reached. It also starts their failure detector (part-watch.ts). Loaded only in a part.
 */
import { hostname } from "node:os";
import { join } from "node:path";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { nameOfPart, type NodePart } from "../../base/part.ts";
import type { Outcome } from "../../base/rejection.ts";
import { clearInterval, setInterval, wallMs } from "../../base/timers-node.ts";
import type { OwnedLog } from "../../database/owned-log.ts";
import type { Driver } from "../../driver/driver.ts";
import type { PartProcess } from "../../driver/parts/part-contact.ts";
import type { PartPorts } from "../../driver/ports.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import type { Kernel } from "../../kernel/kernel.ts";
import {
  causeTexts,
  heldMessagesOf,
  type MissingPart,
  type PartView,
  versionsOfParts,
} from "../../observe/state/missing-parts.ts";
import { identityName } from "../../transport/identity-node.ts";
import type { LiveParts } from "../http/http-live.ts";
import { ticketSecret } from "../live/tickets.ts";
import { lostInJson } from "../http/http-answer.ts";
import { defaultHttpLimits } from "../http/http-limits.ts";
import { waitUntil } from "../process/node-time.ts";
import { ownersInDatabase, ownersInDirectory } from "./part-owners.ts";
import { checkEveryMs, PartWatch } from "./part-watch.ts";

/** Commands and listeners wait for a part that has been away for less than this, as at a start or in a move. */
const awayTimeoutMs = 2_000;

export interface OwnPart {
  readonly driver: Driver;
  readonly kernel: Kernel;
  readonly directory: string;
  readonly storage: { readonly log: OwnedLog | undefined };
  readonly options: { onNote(note: Note): void };
  readonly isReady: boolean;
  /** Whether a parent has started this process, and shares its output with it. */
  readonly isSupervised: boolean;
  commands(): Promise<(request: unknown) => Promise<unknown>>;
}

export class OtherParts implements PartPorts, LiveParts {
  readonly part: NodePart;
  readonly #own: () => OwnPart;
  #ticketSecret: string | undefined;
  #watch: PartWatch | undefined;

  constructor(part: NodePart, own: () => OwnPart) {
    this.part = part;
    this.#own = own;
  }

  get process(): PartProcess {
    const { storage, isSupervised } = this.#own();
    const { pid, ppid } = process;
    return { id: storage.log?.owner ?? String(pid), output: `${isSupervised ? ppid : pid}@${hostname()}` };
  }

  /** Call it when this part is ready. Returns the function that ends the watch. */
  startWatch(): () => void {
    const own = this.#own();
    const { driver, kernel, storage, directory, options, isSupervised } = own;
    const forwarding = driver.forwarding!;
    const watch = new PartWatch({
      part: this.part,
      output: this.process.output,
      host: hostname(),
      isSupervised,
      findOwners: storage.log === undefined ? ownersInDirectory(directory) : ownersInDatabase(storage.log, this.part),
      contactWith: (index) => forwarding.contactWith(index),
      reachOf: (index) => kernel.view.peers.reachOf(nameOfPart(this.part.node, index)),
      versions: () => versionsOfParts(kernel.view, this.part),
      heldMessages: () => heldMessagesOf(kernel.view),
      wallMs,
      onNote: (note) => {
        if (own.isReady) options.onNote(note);
      },
    });
    this.#watch = watch;
    const timer = setInterval(() => {
      if (!own.isReady || forwarding.isLeaving || driver.failure !== undefined) return;
      forwarding.checkContacts();
      void watch.check();
    }, checkEveryMs).unref();
    return () => clearInterval(timer);
  }

  /** What this part sees of the others; undefined until it is ready. */
  get view(): PartView | undefined {
    return this.#watch?.view;
  }

  /** Why a part does not answer; undefined if it does, or has only just stopped doing so. */
  missing(index: number): MissingPart | undefined {
    return this.#watch?.missing(index);
  }

  /** Whether the connection with a part is open, but its heartbeats have stopped. */
  isSilent(index: number): boolean {
    const { forwarding } = this.#own().driver;
    return (
      forwarding !== undefined && forwarding.awayMs(index) === undefined && forwarding.contactWith(index).isSuspected
    );
  }

  readonly causeOfAbsence = (index: number): string | undefined => {
    const missing = this.missing(index);
    return missing && causeTexts[missing.cause];
  };

  /** Runs an operator's command in any part, also in this one. Errors: those of the command, MK_HELD_BACK if the part is away. */
  async ask(index: number, request: unknown): Promise<unknown> {
    const own = this.#own();
    if (index === this.part.index) return (await own.commands())(request);
    const { driver } = own;
    const awayMs = (): number | undefined => driver.forwarding?.awayMs(index);
    await waitUntil(() => (awayMs() ?? Infinity) > awayTimeoutMs, awayTimeoutMs, 10);
    if (driver.forwarding === undefined || awayMs() !== undefined)
      throw new MaceKenError("MK_HELD_BACK", `${nameOfPart(this.part.node, index)} cannot be reached`);
    const text = requestText(request);
    const outcome = await new Promise<Outcome<unknown>>((resolve) => driver.askPart(index, text, resolve));
    if (!outcome.ok) throw outcome.error;
    return JSON.parse(outcome.value as string);
  }

  readonly command = (text: string, answer: (outcome: Outcome<unknown>) => void): void => {
    const run = async (): Promise<string> =>
      JSON.stringify((await this.ask(this.part.index, JSON.parse(text))) ?? null);
    run().then(
      (value) => answer({ ok: true, value }),
      (error: unknown) => answer({ ok: false, error: sendable(error) }),
    );
  };

  get index(): number {
    return this.part.index;
  }

  whyUnavailable(service: string): string | undefined {
    const { forwarding } = this.#own().driver;
    const index = forwarding?.otherPartOf(service);
    if (index === undefined) return undefined;
    const isAway = (forwarding!.awayMs(index) ?? 0) > awayTimeoutMs;
    const cause = this.causeOfAbsence(index) ?? (isAway ? "is away" : undefined);
    return cause && `${nameOfPart(this.part.node, index)} ${cause}`;
  }

  readonly ticketSecret = (): string =>
    (this.#ticketSecret ??= ticketSecret(join(this.#own().directory, identityName)));

  ticketSecretOf(index: number): string {
    return index === this.index ? this.ticketSecret() : (this.#own().driver.forwarding?.ticketSecretOf(index) ?? "");
  }

  readonly acceptsJson = (value: unknown): MaceKenError | undefined => lostInJson(value, defaultHttpLimits.maxDepth);
}

/** Details go as JSON, as they do on the control socket. */
function sendable(error: unknown): MaceKenError {
  if (!(error instanceof MaceKenError)) return new MaceKenError("MK_HANDLER_FAILED", messageOf(error));
  const details: unknown = JSON.parse(JSON.stringify(error.details ?? null));
  return new MaceKenError(error.code as "MK_USAGE", error.message, { remedy: error.remedy, details });
}

/** The request is an operator's, and has not been validated yet. Errors: MK_USAGE. */
function requestText(request: unknown): string {
  try {
    return JSON.stringify(request ?? null);
  } catch {
    throw new MaceKenError("MK_USAGE", "the request is nested too deeply");
  }
}
