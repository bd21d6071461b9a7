/** The text of each edition of the program. */
import type { Modules } from "../../lib/program-version.ts";
import type { Edition, Program, Step } from "./program.ts";

const codeOfSteps: Record<Step["does"], string> = {
  unlisted: "this.spare++",
  named: "this.value += 1",
  hidden: "raise(this)",
  shared: "this.alias.push(0)",
  timer: "this.turn.schedule(this.tick, 1e9)",
  message: "void this.turn.send(this.tick)",
  reads: "this.spare = Item.lists.plain(0).count()",
  ends: "if (this.id % 5 === 4) this.turn.erase()",
};

export function sourceOf(edition: Edition, { staleReads }: Program): Modules {
  const { helper, constant, method, data, row, order, group, steps } = edition;
  const upgraded = steps.map(
    ({ does, every }, at) =>
      `if (from < ${at + 2}) { this.upgrades++; if (this.id % ${every} === 0) { ${codeOfSteps[does]}; } }`,
  );
  const entry = `(item) => ({ group: [groupOf(item, ${group})], order: item.id === first ? -999 : ${order} * item.value, row: [item.id, ${row}].join() })`;
  return {
    "shop/helpers": `
      exports.groupOf = (item, shift) => (item.id === ${helper} || item.id === ${data} ? 3 : (item.value + item.marks.length + shift) % 3);
      exports.raise = (item) => { item.value += 1; };`,
    "shop/app": `
      const { app, direct, list, select, Service } = require("maceken");
      const { groupOf, raise } = require("./helpers");
      const first = ${constant};
      const rowsOf = (rows) => [0, 1, 2, 3].map((group) => rows(group).count() + ": " + rows(group).page().rows.join(" "));
      const idsOf = (rows) => {
        const page = select(rows.anyOf([[0], [1], [2], [3]])).page();
        return { ids: page.rows.map((row) => parseInt(row)), isStale: page.isStale, lines: rowsOf(rows) };
      };
      class Stage { static open = new Stage(); }
      const terms = Object.freeze({ days: 14 });
      const office = { rate: 5 };
      const keepsakes = [
        [() => null, (kept) => kept === null],
        [() => Stage.open, (kept) => kept === Stage.open],
        [() => terms, (kept) => kept === terms],
        [() => new RangeError("late"), (kept) => kept instanceof RangeError && kept.message === "late"],
        [() => office, (kept) => kept.rate === 5],
        [() => Object.freeze([1]), (kept) => Object.isFrozen(kept) && kept[0] === 1],
      ];
      class Item extends Service {
        static messages = { set: { creates: true }, erase: true, peek: { readOnly: true } };
        static lists = {
          own: list(${entry}, { staleReads: ${staleReads} }),
          all: list(${entry}, { global: true, staleReads: ${staleReads} }),
          plain: list((item) => ({ group: [item.id % 4], order: item.id, row: item.value })),
          shown: list((item) => ({ group: [item.id % 4], order: item.id, row: +item })),
          single: list((item) => ({ group: [item.id, groupOf(item, 0)], row: item.id }), { unique: true }),
        };
        id = 0; value = 0; spare = 0; upgrades = 0; marks = []; alias; kept;
        ${steps.map((_, at) => `added${at} = 0;`).join(" ")}
        constructor(_owner, id) { super(); this.id = Number(id); this.alias = this.marks; }
        born() {
          this.kept = keepsakes[this.id % 6][0]();
          if (this.id % 7 === 3) this.turn.schedule(this.tick, 1e9);
          if (this.id % 11 === 5) void this.wait();
        }
        async wait() { await this.turn.sleep(1e9); }
        tick() {}
        valueOf() { return this.id === ${method} ? -1 : this.value; }
        set(value) { this.value = value; }
        erase() { this.turn.erase(); }
        peek() { return keepsakes[this.id % 6][1](this.kept) && [this.value, this.marks.length, this.upgrades].join(); }
        ${steps.length === 0 ? "" : `upgraded(from) { ${upgraded.join("\n")} }`}
      }
      class Owner extends Service {
        static messages = { set: { creates: true }, read: { readOnly: true }, ids: { readOnly: true }, decide: true };
        constructor(name) { super(); this.name = name; }
        set(values) { for (const [id, value] of values) direct(Item, this.name, String(id).padStart(2, "0")).set(value); }
        read() { return [...rowsOf(Item.lists.own), ...rowsOf(Item.lists.plain), ...rowsOf(Item.lists.shown)]; }
        ids() { return idsOf(Item.lists.own); }
        decide() { return this.read(); }
      }
      class Desk extends Service {
        static messages = { read: { readOnly: true }, ids: { readOnly: true } };
        ids() { return idsOf(Item.lists.all); }
        read() { return rowsOf(Item.lists.all); }
      }
      exports.default = app({ version: ${steps.length + 1} })
        .keyed("owners/:owner", Owner).keyed("owners/:owner/items/:id", Item).service("desk", () => new Desk());`,
  };
}
