/** The process of one node with a synced log, whose only tenant has all documents. Its times include all threads, and the client. */
import { app, list, type Messages, select, Service, startNode } from "maceken";
import { obey } from "../lib/obey.ts";
import type { Doc, Timed } from "./workload.ts";

export interface NodeSettings {
  readonly data: string;
  readonly awakeMemoryBytes: number;
  readonly hasText: boolean;
}

const { data, awakeMemoryBytes, hasText } = JSON.parse(process.argv[2]!) as NodeSettings;
const callsInFlight = 50;

function rowOf({ id, title, status, amount }: StoredDoc) {
  return { id, title, status, amount, agent: id % 20, priority: id % 3, team: id % 5 };
}

class StoredDoc extends Service {
  static readonly messages: Messages<StoredDoc> = { put: { creates: true } };
  static readonly lists = {
    all: hasText
      ? list((doc: StoredDoc) => ({ order: doc.id, text: [doc.title, doc.body], row: rowOf(doc) }))
      : list((doc: StoredDoc) => ({ order: doc.id, row: rowOf(doc) })),
  };
  readonly id: number;
  title = "";
  body = "";
  status = "";
  amount = 0;

  constructor(_tenant: string, id: string) {
    super();
    this.id = Number(id);
  }

  put(title: string, body: string, status: string, amount: number): void {
    this.title = title;
    this.body = body;
    this.status = status;
    this.amount = amount;
  }
}

class Tenant extends Service {
  static readonly messages: Messages<Tenant> = {
    open: { creates: true },
    best: { readOnly: true },
    sums: { readOnly: true },
    sumsFrom: { readOnly: true },
  };
  readonly name: string;

  constructor(name: string) {
    super();
    this.name = name;
  }

  open(): void {}

  best(search: string, anyTerm: boolean): number[] {
    const rows = select(StoredDoc.lists.all(), { search, anyTerm }).best();
    return rows.map(({ id }) => id);
  }

  sums(): number[] {
    const totals = select(StoredDoc.lists.all()).sumBy(
      (row) => row.status,
      (row) => row.amount,
    );
    return totals.map(({ sum }) => sum);
  }

  sumsFrom(min: number): number[] {
    const totals = select(StoredDoc.lists.all(), { where: (row) => row.amount >= min }).sumBy(
      (row) => row.status,
      (row) => row.amount,
    );
    return totals.map(({ sum }) => sum);
  }
}

const archive = app({ version: 1 }).keyed("tenants/:tenant", Tenant).keyed("tenants/:tenant/docs/:id", StoredDoc);
const node = await startNode({ app: archive, name: "archive", data, awakeMemoryBytes, slowTurnMs: 0 });
const tenant = node.client("tenants")("acme");
await tenant.open();

async function timed<T>(run: () => Promise<T>): Promise<Timed<T>> {
  const before = process.cpuUsage();
  const value = await run();
  const { user, system } = process.cpuUsage(before);
  return { value, ms: (user + system) / 1_000 };
}

async function put(docs: readonly Doc[]): Promise<void> {
  const unsent = docs.values();
  const send = async (): Promise<void> => {
    for (const { id, title, body, status, amount } of unsent)
      await node.client("docs")("acme", `${id}`).put(title, body, status, amount);
  };
  await Promise.all(Array.from({ length: callsInFlight }, send));
}

obey({
  put: (docs: readonly Doc[]) => timed(() => put(docs)),
  best: ([search, anyTerm]: [string, boolean]) => timed(() => tenant.best(search, anyTerm)),
  sums: ([min]: [number | null]) => timed(() => (min === null ? tenant.sums() : tenant.sumsFrom(min))),
  exit: () => node.stop(),
});
