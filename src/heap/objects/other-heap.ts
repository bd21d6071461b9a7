/**
 * The error text for an object that two nodes of one process both store: it would change whenever the other node
 * changes it. Verdicts and dead letters show only the message of an error, so the text includes a short remedy.
 */
export const ofOtherHeap =
  "an object that another node in this process has stored, or an earlier run of this node: give each node a copy of its own";

export const ofOtherHeapRemedy =
  "Make the object where the service is made, or copy it there: `() => new Hall(structuredClone(seats))`. Nodes can share it only if it never changes: then freeze it, and everything in it, in a constant of a module.";
