/** The app of `npm run bench -- savepoints`: a batch of direct calls, each of which makes one small change to a collection. */
import { app, direct, type Messages, Rejection, Service } from "maceken";

export interface Workload {
  make(size: number): any;
  /** `at` is the number of the call. */
  change(store: { data: any }, at: number): unknown;
  /** Why the calls, or only those that fail, need time in proportion to the size. */
  readonly needsTime?: string;
  readonly failureNeedsTime?: string;
}

const array = (size: number): number[] => Array.from({ length: size }, (_, at) => at);
const entries = (size: number): [string, number][] => array(size).map((at) => [`k${at}`, at]);
const record = (size: number): object => Object.fromEntries(entries(size));
const map = (size: number): object => new Map(entries(size));
const set = (size: number): object => new Set(array(size));
const movesBack = "the elements move back";

export const workloads: Readonly<Record<string, Workload>> = {
  "array: write": { make: array, change: ({ data }, at) => data[at]++ },
  "array: push": { make: array, change: ({ data }, at) => data?.push(at) },
  "array: length": { make: array, change: ({ data }) => data.length-- },
  "array: shift": { make: array, change: ({ data }) => data.push(data.shift()), failureNeedsTime: movesBack },
  "array: splice": { make: array, change: ({ data }, at) => data.splice(at % 500, 1), failureNeedsTime: movesBack },
  "array: filter": {
    make: array,
    change: (store, at) => (store.data = store.data.filter((other: number) => other !== at)),
    needsTime: "each copy is searched for new objects",
  },
  "typed array: set": { make: (size) => new Float64Array(size), change: ({ data }, at) => data.set([at], at + 1) },
  "record: write": { make: record, change: ({ data }, at) => data[`k${at}`]++ },
  "record: named write": { make: record, change: ({ data }) => data.k7++ },
  "record: assign": { make: record, change: ({ data }, at) => Object.assign(data, { k7: at, [`new${at}`]: at }) },
  "record: delete": {
    make: record,
    change: ({ data }, at) => delete data[`k${at}`],
    failureNeedsTime: "the properties behind it are inserted again",
  },
  "Map: set": { make: map, change: ({ data }, at) => data.set(`k${at}`, { at }) },
  "Map: delete": { make: map, change: ({ data }, at) => data.delete(`k${at}`) },
  "Set: add": { make: set, change: ({ data }, at) => data.add(-at) },
  "Set: delete": { make: set, change: ({ data }, at) => data.delete(at) },
  "Set: take the first": { make: set, change: ({ data }) => data.delete(data.values().next().value) },
};

export class Store extends Service {
  static readonly messages: Messages<Store> = { fill: { creates: true }, change: true };
  data: unknown;

  constructor(_batch: string, _id: string) {
    super();
  }

  fill(workload: string, size: number): void {
    this.data = workloads[workload]!.make(size);
  }

  change(workload: string, at: number, fails: boolean): void {
    workloads[workload]!.change(this, at);
    if (fails) throw new Rejection("refused");
  }
}

export class Batch extends Service {
  static readonly messages: Messages<Batch> = { fill: { creates: true }, run: true };

  constructor(_batch: string) {
    super();
  }

  fill(workload: string, size: number): void {
    direct(Store, "a", "a").fill(workload, size);
  }

  run(workload: string, calls: number, fails: boolean): void {
    for (let at = 0; at < calls; at++) {
      try {
        direct(Store, "a", "a").change(workload, at, fails);
      } catch (error) {
        if (!(error instanceof Rejection)) throw error;
      }
    }
  }
}

export const batchesApp = app({ version: 1 }).keyed("batches/:batch", Batch).keyed("batches/:batch/stores/:id", Store);
