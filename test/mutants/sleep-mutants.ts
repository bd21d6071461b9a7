/** Faults in sweeps, visits, merges and direct calls, which the crash points of sleeping keys must find. The first four show only after a crash. */
import type { Mutant } from "./mutants.ts";

export const ofSleepingCrashPoints: readonly Mutant[] = [
  {
    name: "sorted-name-not-synced",
    file: "log/writing/sorted-jobs.js",
    invariant: "K8",
    find: "this.#work.syncDirectory(this.#options.directory, (error) => {",
    replace: "((done) => done(null))((error) => {",
    why: "a record lists a sorted file whose name a power loss can take",
  },
  {
    name: "merge-not-logged",
    file: "turn/sorted/sorted-store.js",
    invariant: "K1",
    find: "const sorted = touch(this.#state);",
    replace: "const sorted = this.#state;",
    why: "the record of a merge lacks the new list of files, so a recovery lists files that are removed",
  },
  {
    name: "sleeping-timers-not-logged",
    file: "keys/sleep/falling-asleep.js",
    invariant: "K9",
    find: "touch(state.sleep).timersFrom = timersFrom;",
    replace: "state.sleep.timersFrom = timersFrom;",
    why: "the record of a sweep does not say where the timers of sleeping keys begin, so a recovery may miss them",
  },
  {
    name: "sleeping-effects-forgotten",
    file: "kernel/effects/effect-queues.js",
    invariant: "K10",
    find: "this.#queueOf(name).sleeping.searchAgain(false);",
    replace: "this.#queueOf(name);",
    why: "after a restart, an effect that sleeps with its key never runs",
  },
  {
    name: "flush-drops-newer-entry",
    file: "turn/sorted/write-buffer.js",
    invariant: "K1",
    find: "if (buffer.entries.get(key) === texts[at])",
    replace: "if (buffer.entries.has(key))",
    why: "a key loses the visit that it has had while the write buffer was flushed",
  },
  {
    name: "failed-direct-call-kept",
    file: "turn/current/turn-savepoints.js",
    invariant: "K1",
    find: "let isKept = false;",
    replace: "let isKept = true;",
    why: "the changes of a direct call that has failed stay if its caller catches the error",
  },
];
