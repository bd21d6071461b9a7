/** A hash table over several nodes, with MaceKen. Nothing in it is there because of failures: see ../../README.md. */
import { app, ref, Service, type Messages, type Ref, type Reply } from "maceken";
import { founders, ownerOf } from "../ring.ts";

type Stored = string | null;
const at = (member: string): Ref<Table> => ref<Table>(`${member}/table`);

export class Table extends Service {
  static readonly messages: Messages<Table> = {
    put: true,
    remove: true,
    get: true,
    admit: { from: "peers" },
    begin: { from: "peers" },
    joined: { from: "peers" },
  };
  readonly own = ref<Table>(this).address.split("/")[0]!;
  members = new Set(founders);
  entries = new Map<string, string>();

  born() {
    if (!this.members.has(this.own)) at(ownerOf(this.own, founders)).admit(this.own);
  }

  /** Answers what was there before, as the others do. */
  put(key: string, value: string): Stored | Reply<Stored> {
    const owner = ownerOf(key, this.members);
    if (owner !== this.own) return at(owner).put(key, value);
    const before = this.entries.get(key) ?? null;
    this.entries.set(key, value);
    return before;
  }

  remove(key: string): Stored | Reply<Stored> {
    const owner = ownerOf(key, this.members);
    if (owner !== this.own) return at(owner).remove(key);
    const before = this.entries.get(key) ?? null;
    this.entries.delete(key);
    return before;
  }

  get(key: string): Stored | Reply<Stored> {
    const owner = ownerOf(key, this.members);
    return owner === this.own ? (this.entries.get(key) ?? null) : at(owner).get(key);
  }

  /** Somebody joins in front of this node, or of another one that has joined before. */
  admit(joiner: string) {
    const successor = ownerOf(joiner, this.members);
    if (successor !== this.own) return void at(successor).admit(joiner);
    this.members.add(joiner);
    at(joiner).begin(this.members, new Map([...this.entries].filter(([key]) => ownerOf(key, this.members) === joiner)));
  }

  begin(members: Set<string>, entries: Map<string, string>) {
    this.members = members;
    this.entries = entries;
    for (const other of members) if (other !== this.own) at(other).joined(this.own);
  }

  joined(member: string) {
    this.members.add(member);
    for (const key of this.entries.keys()) if (ownerOf(key, this.members) !== this.own) this.entries.delete(key);
  }
}

export default app({ version: 1 }).service("table", () => new Table());
