/** Distinguishes the parts of a node from its other peers, also in a log that is read without the node's options. */
import { indexOfPart, type NodePart } from "../../base/part.ts";
import type { KernelView } from "../../kernel/kernel-view.ts";

/** Undefined for a node in one piece. */
function partOfKernel(kernel: KernelView): NodePart | undefined {
  const { name, part } = kernel.options;
  const stored = kernel.hasState ? kernel.state.part : undefined;
  if (part !== undefined || stored === undefined) return part;
  const { index, count } = stored;
  return { node: index === 0 ? name : name.slice(0, name.lastIndexOf(".")), index, count };
}

export function isOwnPart(kernel: KernelView, peer: string): boolean {
  return indexOfPart(partOfKernel(kernel), peer) !== undefined;
}

/** Whether an operator should see a part among the peers, given how another part reaches it. */
export function isInTrouble(state: string): boolean {
  return state === "away" || state === "unreachable" || state === "refused";
}
