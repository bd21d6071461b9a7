/**
 * Operations of a node's simple disk, which only distinguishes "appended" and "durable". Snapshots are complete at
 * once, and blocks stay until they are dropped. The state of the disk is in the node itself (simulated-node.ts).
 */
import type { KernelLoader } from "#maceken/kernel/kernel-loader.js";
import { keptAppends, type DiskCopy, type DiskOutcome, type SimulatedNode } from "./simulated-node.ts";

export function isEmpty({ durable, snapshot }: SimulatedNode): boolean {
  return durable.length === 0 && snapshot === undefined;
}

export function readInto({ snapshot, durable }: SimulatedNode, loader: KernelLoader): void {
  for (const chunk of snapshot?.chunks ?? []) loader.snapshotChunk(chunk);
  for (const { bytes } of durable) loader.records(bytes);
}

export function loadFrom(node: SimulatedNode, loader: KernelLoader): void {
  const { snapshot, blocks, dropped } = node;
  readInto(node, loader);
  // Recovery cannot use blocks that the snapshot does not name.
  for (const block of blocks.keys()) if (snapshot?.blocks.has(block) !== true) blocks.delete(block);
  dropped.clear();
}

export function syncUpTo({ durable, unsynced }: SimulatedNode, turn: number): void {
  while (unsynced.length > 0 && unsynced[0]!.turn <= turn) durable.push(unsynced.shift()!);
}

export function crashDisk({ durable, unsynced }: SimulatedNode, outcome: DiskOutcome): void {
  durable.push(...unsynced.slice(0, keptAppends(outcome, unsynced.length)));
  unsynced.length = 0;
}

export function installSnapshot(node: SimulatedNode): void {
  const { snapshot, chunks } = node.taking!;
  snapshot.end();
  node.taking = undefined;
  node.snapshot = { turn: snapshot.atTurn, chunks, blocks: snapshot.blocks };
  for (let i = node.durable.length - 1; i >= 0; i--)
    if (node.durable[i]!.turn <= snapshot.atTurn) node.durable.splice(i, 1);
  for (const block of node.dropped) dropBlock(node, block);
  const { last, needed } = snapshot.answers;
  for (const file of node.answerFiles.keys()) if (file <= last && !needed.has(file)) node.answerFiles.delete(file);
}

export function dropBlock(node: SimulatedNode, block: number): void {
  const isNeeded = node.taking !== undefined || node.snapshot?.blocks.has(block) === true;
  if (isNeeded) node.dropped.add(block);
  else {
    node.dropped.delete(block);
    node.blocks.delete(block);
  }
}

export function copyOf({ durable, snapshot, blocks, answerFiles, restoredAs }: SimulatedNode): DiskCopy {
  return { durable: [...durable], snapshot, blocks: new Map(blocks), answerFiles: new Map(answerFiles), restoredAs };
}

export function putBackOn(node: SimulatedNode, copy: DiskCopy): void {
  node.durable.splice(0, Infinity, ...copy.durable);
  node.snapshot = copy.snapshot;
  node.blocks.clear();
  for (const [block, bytes] of copy.blocks) node.blocks.set(block, bytes);
  node.answerFiles.clear();
  for (const [file, bytes] of copy.answerFiles ?? []) node.answerFiles.set(file, bytes);
  node.restoredAs = copy.restoredAs;
}
