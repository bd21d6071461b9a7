/** Faults in the order in which owners take turns, and in how a heavy owner waits. */
import type { Mutant } from "./mutants.ts";

export const ofOwners: readonly Mutant[] = [
  {
    name: "service-order-ignored",
    file: "kernel/waiting/message-queue.js",
    invariant: "K4",
    find: "sender.first && this.#firstInTheWay(sender.first)",
    replace: "sender.first",
    why: "an owner's message overtakes an older one of another owner to the same service",
  },
  {
    name: "each-message-its-own-owner",
    file: "kernel/waiting/local-messages.js",
    invariant: "K4",
    find: "sender: this.senderOf(id),",
    replace: "sender: String(id),",
    why: "one owner's messages to different services overtake each other",
  },
  {
    name: "each-timer-its-own-owner",
    file: "kernel/waiting/timer-lane.js",
    invariant: "K9",
    find: "const name = topOfName(service);",
    replace: "const name = service + this.#undealt.length;",
    why: "one owner's timers overtake each other",
  },
  {
    name: "held-timers-forgotten",
    file: "kernel/waiting/turn-queue.js",
    invariant: "K9",
    find: "this.timers.release();",
    replace: "",
    why: "timers that have waited for a heavy owner's backlog never fire",
  },
];
