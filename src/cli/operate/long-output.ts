/** For commands that go through very many keys: their progress, and output that is never in memory as a whole. */
import { performance } from "node:perf_hooks";
import { withKeyPaths } from "../../observe/format/json-names.ts";
import { print } from "../command/output.ts";
import { progressLine } from "../command/progress-line.ts";

const printedAtOnce = 1_000;
const silentSeconds = 1;

/** Shows on stderr how far a command has come. A command that ends soon shows nothing. */
export class CountProgress {
  readonly #line = progressLine(process.stderr);
  readonly #beganMs = performance.now();
  readonly #what: string;

  constructor(what: string) {
    this.#what = what;
  }

  show(count: number, total: number): void {
    const seconds = (performance.now() - this.#beganMs) / 1_000;
    if (seconds < silentSeconds) return;
    const read = Math.min(count, total).toLocaleString("en");
    this.#line.show(seconds, `${read} of ${total.toLocaleString("en")} ${this.#what}`);
  }

  end(): void {
    this.#line.clear();
  }
}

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
