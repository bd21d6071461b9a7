/**
 * A page asks all its questions in one request, but proxies and frameworks may guard each message by its path. So the page
 * first gets a ticket for each question with a GET at that path. A ticket only proves that such a request has reached the
 * node lately: it names no user, and does not replace `authenticate`.
 */
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { readFileSync } from "node:fs";
import { wallMs } from "../../base/timers-node.ts";
import type { Asking } from "./live-questions.ts";

const validSeconds = 60;

type Question = Omit<Asking, "caller">;

export class Tickets {
  readonly #keyFile: string | undefined;
  #secret: Buffer | undefined;

  constructor(keyFile: string | undefined) {
    this.#keyFile = keyFile;
  }

  for({ service, method, args }: Question, second = nowSeconds()): string {
    this.#secret ??= secretOf(this.#keyFile);
    const signed = createHmac("sha256", this.#secret).update(JSON.stringify([second, service, method, args]));
    return `${second}.${signed.digest("base64url").slice(0, 22)}`;
  }

  /** The ticket may be from another machine, whose clock is ahead. */
  isFor(question: Question, ticket: string): boolean {
    const second = Number.parseInt(ticket, 10);
    if (!(Math.abs(nowSeconds() - second) <= validSeconds)) return false;
    const [given, right] = [Buffer.from(ticket), Buffer.from(this.for(question, second))];
    return given.length === right.length && timingSafeEqual(given, right);
  }
}

/** Made of the node's key, so that a load balancer may send the two requests to different processes. Without it, only this one knows the tickets. */
function secretOf(keyFile: string | undefined): Buffer {
  try {
    if (keyFile !== undefined)
      return createHmac("sha256", "tickets of live questions").update(readFileSync(keyFile)).digest();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
  }
  return randomBytes(32);
}

function nowSeconds(): number {
  return Math.floor(wallMs() / 1000);
}
