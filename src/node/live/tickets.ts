/**
 * A page asks all its queries in one request, but proxies and frameworks may guard each message by its path. So the page
 * first gets a ticket for each query with a GET at that path. A ticket only proves that such a request has reached the
 * node lately: it names no user, and does not replace `authenticate`.
 */
import { createHmac, randomBytes, timingSafeEqual } from "node:crypto";
import { readFileSync } from "node:fs";
import { wallMs } from "../../base/timers-node.ts";
import { retryWhileHeld } from "../../system/files.ts";
import type { LiveNode } from "../http/http-live.ts";
import type { Subscription } from "./live-questions.ts";

const validSeconds = 60;

type Question = Omit<Subscription, "caller">;

export class Tickets {
  readonly #node: Pick<LiveNode, "keyFile" | "parts">;
  #secret: string | undefined;

  constructor(node: Pick<LiveNode, "keyFile" | "parts">) {
    this.#node = node;
  }

  /** In a node in parts, a ticket ends with the part that has signed it. Empty if that part is not known. */
  for({ service, method, args }: Question, second = nowSeconds(), part = this.#node.parts?.index): string {
    const { keyFile, parts } = this.#node;
    const secret = parts?.ticketSecretOf(part!) ?? (this.#secret ??= ticketSecret(keyFile));
    if (secret === "") return "";
    const signed = createHmac("sha256", secret).update(JSON.stringify([second, service, method, args]));
    return `${second}.${signed.digest("base64url").slice(0, 22)}${parts === undefined ? "" : `.${part}`}`;
  }

  /** The ticket may be from another machine, whose clock is ahead. */
  isFor(question: Question, ticket: string): boolean {
    const second = Number.parseInt(ticket, 10);
    if (!(Math.abs(nowSeconds() - second) <= validSeconds)) return false;
    const part = Number(ticket.split(".")[2]);
    const given = Buffer.from(ticket);
    const right = Buffer.from(this.for(question, second, part));
    return given.length === right.length && timingSafeEqual(given, right);
  }
}

/**
 * Derived from the node's key, so that a load balancer may send the two requests to different processes. Without a key
 * file the secret is random, and only this process accepts its tickets.
 */
export function ticketSecret(keyFile: string | undefined): string {
  try {
    if (keyFile !== undefined)
      return createHmac("sha256", "tickets of live questions")
        .update(retryWhileHeld(() => readFileSync(keyFile)))
        .digest("base64");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
  }
  return randomBytes(32).toString("base64");
}

function nowSeconds(): number {
  return Math.floor(wallMs() / 1000);
}
