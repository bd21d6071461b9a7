/** For commands that go through very many keys: output that is never in memory as a whole. */
import { withKeyPaths } from "../../observe/format/json-names.ts";
import { print } from "../command/output.ts";

const printedAtOnce = 1_000;

export function* batchesOf<T>(items: Iterable<T>): Generator<T[], void> {
  let batch: T[] = [];
  for (const item of items) {
    batch.push(item);
    if (batch.length < printedAtOnce) continue;
    yield batch;
    batch = [];
  }
  if (batch.length > 0) yield batch;
}

/** `format` returns whole lines. */
export async function printEach<T>(items: Iterable<T>, format: (item: T) => string): Promise<void> {
  for (const batch of batchesOf(items)) await print(batch.map(format).join(""));
}

/** Prints a JSON array. By default it looks like that of `printReport`. */
export async function printJsonItems(items: Iterable<unknown>, format = indented): Promise<void> {
  let isEmpty = true;
  for (const batch of batchesOf(items)) {
    await print(`${isEmpty ? "[\n" : ",\n"}${batch.map(format).join(",\n")}`);
    isEmpty = false;
  }
  await print(isEmpty ? "[]\n" : "\n]\n");
}

function indented(item: unknown): string {
  return `  ${JSON.stringify(withKeyPaths(item), null, 2).replaceAll("\n", "\n  ")}`;
}
