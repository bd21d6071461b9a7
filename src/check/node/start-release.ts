/**
 * Starts an app on a state of a search, by the steps of a production start (executor/start/start-check.ts). The state
 * goes through bytes into a new heap, as it does through the log. The objects that come out of the start then move into
 * the one heap that the search keeps for that release.
 */
import { basename } from "node:path";
import { upkeepService } from "../../base/service-key.ts";
import { Reader } from "../../codec/reader.ts";
import { Writer } from "../../codec/writer.ts";
import type { TurnExecutor } from "../../executor/executor.ts";
import type { RestartWork } from "../../executor/start/birth-and-restart.ts";
import { StartCheck, type StartCheckOptions } from "../../executor/start/start-check.ts";
import { formatSuspendedFate, suspendedFates } from "../../executor/start/suspended-fates.ts";
import { touch } from "../../heap/changes/barrier.ts";
import { canHaveChildren, visitChildren } from "../../heap/classes/children.ts";
import { HeapLoader } from "../../heap/heap-loader.ts";
import { Heap } from "../../heap/heap.ts";
import { idOf, mark, shapeIn, unmark } from "../../heap/objects/mark.ts";
import { KeyView } from "../../keys/view/key-view.ts";
import type { TurnOutputs } from "../../turn/contract/turn-outputs.ts";
import { declareTables, labelsOfRoot, type NodeState, type ReplyState } from "../../turn/state/node-state.ts";
import { readPayload } from "../../turn/state/payload.ts";

const writer = new Writer(64 * 1024);

/** Encodes a state as the patch of a birth. The bytes are valid until the next use of this file. */
export function encodeState(state: NodeState): Uint8Array {
  const heap = new Heap(labelsOfRoot);
  const marks = Array.from(objectsOf(state), (object) => ({ object, id: idOf(object), shape: shapeIn(object) }));
  // The marks of a search's objects come from many branches, so the objects are written as new ones.
  for (const { object, id } of marks) if (id > 0) unmark(object);
  writer.reset();
  heap.begin(true);
  try {
    heap.plant(state);
    heap.commit(writer);
    return writer.view();
  } finally {
    if (heap.isOpen) heap.undo();
    for (const { object, id, shape } of marks)
      if (id > 0) mark(object, id, shape!);
      else if (shapeIn(object)?.heap === heap) unmark(object);
  }
}

/** The objects that are stored with the root. */
function objectsOf(root: object): ReadonlySet<object> {
  const found = new Set([root]);
  const add = (value: unknown): void => {
    if (canHaveChildren(value)) found.add(value);
  };
  for (const object of found) {
    visitChildren(object, add);
    for (const key of Object.getOwnPropertySymbols(object)) add(Object.getOwnPropertyDescriptor(object, key)!.value);
  }
  return found;
}

/**
 * Loads a state into an empty heap. Returns what the first turn has to do, and what becomes of the suspended calls.
 * Throws a MaceKenError if the app does not fit the data.
 */
export function loadForStart(
  bytes: Uint8Array,
  heap: Heap,
  executor: TurnExecutor,
  options: StartCheckOptions,
): { readonly work: RestartWork; readonly fates: string[] } {
  // An object of a module may already belong to the heap that the search keeps.
  heap.owns = () => true;
  const loader = new HeapLoader(heap);
  loader.patch(new Reader(bytes), 1);
  const check = new StartCheck(loader, executor, options, () => {});
  const replies: ReplyState[] = [];
  const outdated = check.finishHeap((reply) => replies.push(reply));
  check.compare(outdated);
  const fates = suspendedFates(executor.state, options.app, new KeyView(executor), check.findings.sleeperPlan!).map(
    (fate) =>
      // The copy of an earlier release is in another folder each time.
      formatSuspendedFate({ ...fate, where: fate.where && basename(fate.where) }),
  );
  const work = check.requireFit(outdated);
  for (const reply of replies) executor.replies.loaded(reply);
  declareTables(heap, executor.state);
  executor.watchFromHere();
  return { work: { ...work, adoptIncarnation() {} }, fates };
}

/** Gives the root of `to` the content of the root of `from`, which must not be used afterwards. */
export function moveState(from: Heap, to: Heap): void {
  for (const object of objectsOf(from.root)) if (shapeIn(object)?.heap === from) unmark(object);
  to.begin(true);
  const root = touch(to.root) as Record<string, unknown>;
  const earlier = { ...root };
  for (const name of Object.keys(root)) delete root[name];
  for (const [name, value] of Object.entries(from.root)) {
    const table = earlier[name];
    root[name] = value;
    if (!(table instanceof Map && value instanceof Map)) continue;
    // The node's tables keep their identity, because its executor and its canonical forms know them.
    table.clear();
    for (const [key, entry] of value) table.set(key, entry);
    root[name] = table;
  }
  writer.reset();
  to.commit(writer);
  declareTables(to, to.root as NodeState);
}

/** Whether the turn has sent a message of the program, or has started an effect. */
export function hasSent({ messages, localIds, effectKeys }: TurnOutputs, { local }: NodeState): boolean {
  const requests = [
    ...messages.map(({ payload }) => readPayload(payload)),
    ...localIds.map((id) => local.get(id)).map((message) => (message && "request" in message ? message.request : {})),
  ];
  return effectKeys.length > 0 || requests.some((each) => "service" in each && each.service !== upkeepService);
}
