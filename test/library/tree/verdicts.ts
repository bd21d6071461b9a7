/**
 * Departures for worlds of the checker, which has none of its own: a node that has fallen drops whatever comes, and a judge on a node apart
 * tells the others, each at any time. The judge may be wrong as well, and takes it back.
 */
import { ref, Service, type Messages, type Ref } from "maceken";
import type { FailureDetector, FailureUser } from "maceken/services";
import { script } from "../../lib/services.ts";

export class Verdicts extends Service implements FailureDetector {
  static readonly messages: Messages<Verdicts, Pick<Verdicts, "gone" | "back">> = { gone: true, back: true };
  readonly #users: FailureUser[] = [];
  readonly #gone = new Set<string>();

  register(user: FailureUser) {
    this.#users.push(user);
  }

  isGone(node: string): boolean {
    return this.#gone.has(node);
  }

  gone(node: string) {
    this.#gone.add(node);
    for (const user of this.#users) user.onGone(node);
  }

  back(node: string) {
    this.#gone.delete(node);
    for (const user of this.#users) user.onBack?.(node);
  }
}

const at = (node: string): Ref<Verdicts> => ref<Verdicts>(`${node}/failures`);

/** A script of the judge, which keeps the names of all nodes. */
export const fell = script(({ kept }, node) => {
  for (const other of kept) if (other !== node) at(other).gone(node);
});

/** Another: tells one node that another is gone, which it is not. */
export const errs = script((_, told, about) => {
  at(told).gone(about);
  at(told).back(about);
});
