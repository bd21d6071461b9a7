/** What a process that runs one part of a node asks of the others, and answers them, beside messages and requests. Loaded only in a part. */
import { join } from "node:path";
import { MaceKenError, messageOf } from "../../base/error.ts";
import { nameOfPart, type NodePart } from "../../base/part.ts";
import type { Outcome } from "../../base/rejection.ts";
import type { Driver } from "../../driver/driver.ts";
import type { PartPorts } from "../../driver/ports.ts";
import { identityName } from "../../transport/identity-node.ts";
import type { LiveParts } from "../http/http-live.ts";
import { ticketSecret } from "../live/tickets.ts";
import { lostInJson } from "../http/http-answer.ts";
import { defaultHttpLimits } from "../http/http-limits.ts";
import { waitUntil } from "../process/node-time.ts";

/** Commands and listeners wait for a part that has been away for less than this, as at a start or in a move. */
const patienceMs = 2_000;

export interface OwnPart {
  readonly driver: Driver;
  readonly directory: string;
  commands(): Promise<(request: unknown) => Promise<unknown>>;
}

export class OtherParts implements PartPorts, LiveParts {
  readonly part: NodePart;
  readonly #own: () => OwnPart;
  #ticketSecret: string | undefined;

  constructor(part: NodePart, own: () => OwnPart) {
    this.part = part;
    this.#own = own;
  }

  /** Runs an operator's command in any part, also in this one. Errors: those of the command, MK_HELD_BACK if the part is away. */
  async ask(index: number, request: unknown): Promise<unknown> {
    const own = this.#own();
    if (index === this.part.index) return (await own.commands())(request);
    const { driver } = own;
    const awayMs = (): number | undefined => driver.passed?.awayMs(index);
    await waitUntil(() => (awayMs() ?? Infinity) > patienceMs, patienceMs, 10);
    if (driver.passed === undefined || awayMs() !== undefined)
      throw new MaceKenError("MK_HELD_BACK", `${nameOfPart(this.part.node, index)} cannot be reached`);
    const outcome = await new Promise<Outcome<unknown>>((resolve) =>
      driver.askPart(index, JSON.stringify(request), resolve),
    );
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

  changes(): number {
    return this.#own().driver.passed?.changes ?? 0;
  }

  lackOf(service: string): string | undefined {
    const { passed } = this.#own().driver;
    const index = passed?.otherPartOf(service);
    const isAway = index !== undefined && (passed!.awayMs(index) ?? 0) > patienceMs;
    return isAway ? `${nameOfPart(this.part.node, index)} is away` : undefined;
  }

  readonly ticketSecret = (): string =>
    (this.#ticketSecret ??= ticketSecret(join(this.#own().directory, identityName)));

  ticketSecretOf(index: number): string {
    return index === this.index ? this.ticketSecret() : (this.#own().driver.passed?.ticketSecretOf(index) ?? "");
  }

  readonly acceptsJson = (value: unknown): MaceKenError | undefined => lostInJson(value, defaultHttpLimits.maxDepth);
}

/** Details go as JSON, as they do on the control socket. */
function sendable(error: unknown): MaceKenError {
  if (!(error instanceof MaceKenError)) return new MaceKenError("MK_HANDLER_FAILED", messageOf(error));
  const details: unknown = JSON.parse(JSON.stringify(error.details ?? null));
  return new MaceKenError(error.code as "MK_USAGE", error.message, { remedy: error.remedy, details });
}
