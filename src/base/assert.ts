/**
 * Assertions, for bugs of MaceKen itself. A failed assertion ends the node, because a node that continued after one could break K1-K10
 * without anybody noticing. Inside a turn the program could catch it, so the failure also reports itself to that turn, which then never
 * commits (executor/lifecycle.ts). Bad input and external faults are MaceKenErrors instead (error.ts).
 */
export interface AssertionWatcher {
  assertionFailed(failure: AssertionFailure): void;
}

let watcher: AssertionWatcher | undefined;

export class AssertionFailure extends Error {
  override readonly name = "AssertionFailure";

  constructor(message: string) {
    super(message);
    watcher?.assertionFailed(this);
  }
}

export function watchAssertions(next: AssertionWatcher | undefined): void {
  watcher = next;
}

export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionFailure(message);
}

export function unreachable(value: never, message: string): never {
  throw new AssertionFailure(`${message}: ${String(value)}`);
}
