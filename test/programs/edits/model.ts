/** What the keys and lists should be, if each deployment took effect at once. It computes every list from the keys. */
import { type Edit, edited, firstEdition, ownerOf } from "./program.ts";

interface Item {
  readonly id: number;
  value: number;
  marks: number;
  upgrades: number;
}

export class Model {
  edition = firstEdition;
  readonly items = new Map<number, Item>();

  set(id: number, value: number): void {
    this.items.set(id, { id, marks: 0, upgrades: 0, ...this.items.get(id), value });
  }

  deploy(edit: Edit): void {
    this.edition = edited(this.edition, edit);
    if (edit.step === undefined) return;
    const { does, every } = edit.step;
    for (const item of this.items.values()) {
      item.upgrades++;
      if (item.id % every !== 0) continue;
      if (does === "named" || does === "hidden") item.value++;
      if (does === "shared") item.marks++;
      if (does === "ends" && item.id % 5 === 4) this.items.delete(item.id);
    }
  }

  peek(id: number): string {
    const item = this.items.get(id);
    return item === undefined ? "MK_NO_SUCH_KEY" : `${item.value},${item.marks},${item.upgrades}`;
  }

  /** Without an owner, the global list. */
  read(owner?: string): string[] {
    const { helper, constant, method, data, row, order, group } = this.edition;
    const items = [...this.items.values()].filter(({ id }) => owner === undefined || ownerOf(id) === owner);
    items.sort((a, b) => ownerOf(a.id).localeCompare(ownerOf(b.id)) || a.id - b.id);
    const rank = ({ id, value }: Item) => (id === constant ? -999 : order * value);
    const lines: unknown[][] = Array.from({ length: owner === undefined ? 4 : 12 }, () => []);
    for (const { id, value, marks } of items.toSorted((a, b) => rank(a) - rank(b)))
      lines[id === helper || id === data ? 3 : (value + marks + group) % 3]!.push(`${id},${row}`);
    for (const { id, value } of items) lines[4 + (id % 4)]?.push(value);
    for (const { id, value } of items) lines[8 + (id % 4)]?.push(id === method ? -1 : value);
    return lines.map((rows) => `${rows.length}: ${rows.join(" ")}`);
  }
}
