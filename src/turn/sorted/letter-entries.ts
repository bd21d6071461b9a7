/**
 * The stubs that do not fit into the heap. No limit applies to calls that are held for a mismatch, so beyond some number a key that
 * falls asleep takes their stubs along (keys/sleep/sleeping-letters.ts). Stored data depend on this format.
 *
 *   d " " CALLEE " " METHOD " " ID   NAME, and the stub as JSON
 *
 * The key's header has the text before the ID as a tag for each entry, so the state counts the stubs of each message.
 */
import { type Address, nodeOfAddress } from "../../base/address.ts";
import { takeFirst } from "../../base/first-items.ts";
import { splitHandler } from "../../base/service-key.ts";
import { returnLetter } from "../state/dead-letters.ts";
import { type LetterStub, mismatchOf } from "../state/letter-inputs.ts";
import { DeadLetter, type NodeState } from "../state/node-state.ts";
import { afterAll } from "../state/sorted-texts.ts";
import { decodeTexts, encodeTexts, fixedWidth, numberWidth } from "./sleeper-format.ts";
import type { SortedStore } from "./sorted-store.ts";

export type StubLetter = DeadLetter & { readonly input: LetterStub };

/** A scan must not outlast a merge, so it begins again after this many entries. */
const pageEntries = 25;

/** `to` is a message such as `billing/till.charge`. The callee is empty for a message of a service to itself. */
export function stubTagOf(to: string): string {
  return `d ${to.includes("/") ? nodeOfAddress(to as Address) : ""} ${splitHandler(to).method} `;
}

/** The tags of the messages that have stubs on disk, with the number of each. */
export function stubCounts({ sleep }: Pick<NodeState, "sleep">): [tag: string, count: number][] {
  return [...(sleep?.counts ?? [])].filter(([tag]) => tag.startsWith("d "));
}

export function countStubsOnDisk(state: Pick<NodeState, "sleep">): number {
  return stubCounts(state).reduce((sum, [, count]) => sum + count, 0);
}

/** The number of all dead letters, in the table and on disk. */
export function countLetters(state: NodeState): number {
  return state.dead.size + countStubsOnDisk(state);
}

/** Adds the entry of a stub, and returns its tag. */
export function packStub(entries: Map<string, Uint8Array>, stub: StubLetter): string {
  const tag = stubTagOf(stub.input.mismatch!.to);
  entries.set(tag + fixedWidth(stub.input.id), encodeTexts([stub.key!, JSON.stringify(stub)]));
  return tag;
}

/** The numbers of the letters whose stubs are among a sleeper's entries. */
export function stubIdsIn(entries: readonly string[]): number[] {
  return entries.filter((key) => key.startsWith("d ")).map((key) => Number.parseInt(key.slice(-numberWidth), 36));
}

function decodeStub(value: Uint8Array): StubLetter {
  const stub = JSON.parse(decodeTexts(value)[1]!) as StubLetter;
  return Object.assign(new DeadLetter(stub.at, stub.input, stub.error, stub.attempts), stub);
}

/** The stubs of one message with numbers above `after`, in their order. It skips damaged blocks. Errors: those of the disk. */
export function* stubsOnDisk(store: SortedStore, tag: string, after = -1): Iterable<StubLetter> {
  for (let from = tag + fixedWidth(after + 1); ;) {
    const entries = store.scan({ from, below: tag + afterAll }, () => {});
    const page = takeFirst(entries, pageEntries);
    for (const [, value] of page) yield decodeStub(value);
    if (page.length < pageEntries) return;
    from = `${page.at(-1)![0]}\0`;
  }
}

/** A dead letter of the table, or else its stub on disk. */
export function findLetter(state: NodeState, store: SortedStore, id: number): DeadLetter | undefined {
  if (state.dead.has(id)) return state.dead.get(id);
  const values = stubCounts(state).map(([tag]) => store.getUnlessDamaged(tag + fixedWidth(id)));
  const value = values.find((each) => each !== undefined);
  return value && decodeStub(value);
}

/** In a turn that retries or drops a letter: moves its stub into the table, if that is on disk. */
export function recallStub(
  state: NodeState,
  store: SortedStore,
  id: number,
  stub = findLetter(state, store, id),
): void {
  if (stub === undefined || state.dead.has(id)) return;
  store.delete(stubTagOf(mismatchOf(stub)!.to) + fixedWidth(id));
  returnLetter(state, id, stub);
}
