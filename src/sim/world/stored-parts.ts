/** Checks the stored parts of a node, before a test or the model checker starts from their data. */
import { MaceKenError } from "../../base/error.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";

/**
 * Throws MK_PARTS_DIFFER unless the stored parts of one node (`kernels`) agree on the messages between them. A backup
 * of a running node copies the parts one after the other, so one may be ahead of another.
 */
export function assertOneMoment(node: string, kernels: readonly KernelView[]): void {
  const isAhead = (one: KernelView, other: KernelView): boolean => {
    const ours = one.channels.get(other.options.name);
    const theirs = other.channels.get(one.options.name);
    return ours !== undefined && (ours.executed > (theirs?.sent ?? 0) || ours.acknowledged > (theirs?.executed ?? 0));
  };
  if (kernels.some((one) => kernels.some((other) => isAhead(one, other))))
    throw new MaceKenError("MK_PARTS_DIFFER", `the data of the parts of ${node} end at different moments`, {
      remedy: "Run `maceken restore BACKUP DIR`, which finds a moment that all parts have, and use DIR.",
    });
}
