/** Lets a test of `startSystem` see what its kernels have in their heaps, and have their busy keys sleep too. */
import type { TestContext } from "node:test";
import { KernelCore } from "#maceken/kernel/kernel-core.js";

/** Until the mock is restored, a node that puts idle keys to sleep does so with busy ones too, as it would under a large backlog. */
export function letBusyKeysSleep(mock: TestContext["mock"], onStep?: (kernel: KernelCore) => void): void {
  const { step } = KernelCore.prototype;
  const sleepsNow = (isIdle: boolean): boolean => isIdle;
  mock.method(KernelCore.prototype, "step", function (this: KernelCore, ...args: Parameters<typeof step>) {
    if (this.options.sleepsNow !== undefined) Object.assign(this.options, { sleepsNow });
    onStep?.(this);
    return step.apply(this, args);
  });
}

/** The latest kernel of each node or part, by its name, until the test ends. Their busy keys sleep too. */
export function watchKernels(t: TestContext): ReadonlyMap<string, KernelCore> {
  const kernels = new Map<string, KernelCore>();
  letBusyKeysSleep(t.mock, (kernel) => kernels.set(kernel.options.name, kernel));
  return kernels;
}
