/** Lets a test of `startSystem` see what its kernels have in their heaps. */
import type { TestContext } from "node:test";
import { KernelCore } from "#maceken/kernel/kernel-core.js";

/** The latest kernel of each node or part, by its name, until the test ends. */
export function watchKernels(t: TestContext): ReadonlyMap<string, KernelCore> {
  const kernels = new Map<string, KernelCore>();
  const { step } = KernelCore.prototype;
  t.mock.method(KernelCore.prototype, "step", function (this: KernelCore, ...args: Parameters<typeof step>) {
    kernels.set(this.options.name, this);
    return step.apply(this, args);
  });
  return kernels;
}
