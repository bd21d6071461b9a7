/** Reads from a kernel's page of metrics what its inputs wait for. */
import type { KernelView } from "#maceken/kernel/kernel-view.js";
import { metricsText } from "#maceken/observe/state/metrics.js";

export const metricsOfKernel = (kernel: KernelView): string =>
  metricsText(kernel, { unanswered: 0, hasBackpressure: false });

/** Such as "2 messages: retry, 1 requests: sync". Empty if nothing waits. */
export function shownWaits(kernel: KernelView): string {
  const samples = metricsOfKernel(kernel).matchAll(
    /^maceken_waiting_inputs\{input="(\w+)",reason="(\w+)"\} ([1-9]\d*)$/gm,
  );
  return Array.from(samples, ([, input, reason, count]) => `${count} ${input}: ${reason}`)
    .sort()
    .join(", ");
}
