/**
 * Goal: stamps ignore harmless edits, and never claim that a slice is unchanged, or untouched by `upgraded`, when it is not. Method: tables
 * of edits, and drawn functions whose results in plain JavaScript are compared with what their stamps promise.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { DeclaredList } from "#maceken/service/kinds.js";
import { definitionOfList, type Slice } from "#maceken/service/list.js";
import { changedByUpgraded, firstSliceReading } from "#maceken/lists/rebuild/changed-fields.js";
import { compareFunction, hashOfFunction, stampToStore } from "#maceken/lists/rebuild/list-identity.js";
import { programExports } from "../../lib/program-version.ts";
import { Random } from "../../lib/random.ts";
import { seed } from "../../lib/seed.ts";

const helpers = `const two = 2, zwei = 2, three = 3;
  function twice(n) { return n * two; }
  const double = (m) => m * zwei, triple = (m) => m * three;
  const readC = (key) => key.c, drain = (array) => array.pop();`;

function program(entry: string, upgraded = ""): string {
  return `const { list, ref, volatile } = require("maceken"); ${helpers}
    class Base { upgraded(from) { if (from < 3) this.b++; } }
    class Key extends Base {
      a = 1; b = 2; c = 3; #d = 4; tags = [5, 6]; items = [{ price: 7 }]; current = this.items[0];
      cache = volatile(() => this.a);
      get sum() { return this.a + this.b; }
      set sum(n) { this.a = n; }
      get #e() { return this.b; }
      size() { return this.tags.length; }
      #empty(array) { if (array.pop()) this.#empty(array); }
      step(from) { if (from < 2) this.b++; }
      bump() { this.c++; }
      upgraded(from) { ${upgraded} }
      static rows = list(${entry});
    }
    exports.Key = Key;`;
}

function compiled(entry: string, upgraded?: string): DeclaredList {
  const { Key } = programExports(program(entry, upgraded));
  return { definition: definitionOfList(Key.rows), kind: { type: Key } } as DeclaredList;
}

function changedSlice({ definition }: DeclaredList, next: DeclaredList): Slice | undefined {
  const stored = { source: hashOfFunction(definition), stamp: stampToStore(definition) };
  return compareFunction(next.definition, stored as never, new Map()).slice;
}

function upgradedSlice(list: DeclaredList): Slice | undefined {
  return firstSliceReading(list, changedByUpgraded(list.kind.type, 2));
}

test("an edit changes the slice that it is in, and a respelling none", () => {
  // «before¦after»
  const edits: [Slice | undefined, string][] = [
    [undefined, "«k => ({ row: k.a })¦function (key) { /* id */ return { 'row': (key[`a`]), }; }»"],
    [undefined, "«k => ({ group: [k.a], row: { b: k.b } })¦({ b, a }) => ({ row: { b }, group: [a] })»"],
    [
      undefined,
      "k => { if («k.a && (k.b && k.c)¦k.a && k.b && k.c») «return;¦{ return void 0 }» return { row: «1e3¦1000» } }",
    ],
    [undefined, "k => { «let x¦const y» = k.a; return { group: [«x¦y»], row: «twice¦double»(k.b) } }"],
    ["row", "k => ({ group: [k.a], row: «double¦triple»(k.b) })"],
    ["row", "({ a«¦, b» }) => ({ group: [a], row: { a«¦, b» } })"],
    ["row", "k => { const x = k.a; «¦const y = x + k.b;» return { group: [x], row: «x¦y» } }"],
    ["row", "k => k.tags.map((tag) => ({ group: [tag], row: «tag¦twice(tag)» }))"],
    ["row", "k => { const rows = []; for (const t of k.tags) rows.push({ group: [t], row: k.«a¦b» }); return rows }"],
    ["row", "k => { if (k.a) return { row: 1 }; return k.b ? [{ row: «2¦3» }] : undefined }"],
    ["order", "k => ({ «¦order: k.a,» row: 1 })"],
    ["order", "k => { const x = k.«a¦b»; return { order: x, row: x } }"],
    ["group", "k => { const x = k.«a¦b»; return { group: [x], row: x } }"],
    ["group", "k => [{ row: k.«a¦b» }].filter(({ row }) => row > 1)"],
    ["group", "k => { try { return { row: k.«a¦x.y» } } catch {} }"],
    ["group", "k => ({ group: [«1¦'1'»], row: 1 })"],
    ["group", "k => ({ group: [«Math¦Number».max], row: 1 })"],
  ];
  for (const [slice, edit] of edits) {
    const [before, after] = ["$1", "$2"].map((side) => compiled(edit.replace(/«(.*?)¦(.*?)»/g, side)));
    assert.equal(changedSlice(before!, after!), slice, edit);
  }
});

test("`upgraded` concerns the first slice that reads what it may write", () => {
  const entry = "k => ({ group: [k.a], order: k.b, row: [k.c, k.#d, k.current.price] })";
  const hooks: [Slice | undefined, string][] = [
    [undefined, "this.x = this.a; delete this.y"],
    [undefined, "const old = this; if ('x' in old) old.tags.push(old.a + 1)"],
    [undefined, "this.turn.log.info('a', this.a); ref('audit').add(this.a); this.x = this.turn.now()"],
    [undefined, "this.turn.schedule(this.bump, 1); this.turn.send(() => { this.bump(); })"],
    [undefined, "if (from < 2) this.bump(); if (from > 1) return; this.a++"],
    [undefined, "switch (from) { case 1: this.a++; case 2: this.x++ }"],
    [undefined, "this.tags.push(this.a, { b: this.b }); this.x = twice(this.#d); this.y[this.a] = this.c"],
    ["row", "twice(this.current)"],
    ["group", "this.current?.normalize()"],
    [undefined, "this.x = this.size(); this.#empty(this.tags)"],
    ["row", "this.#empty(this.current)"],
    ["row", "if (from < 2) this.bump(); this.bump()"],
    ["order", "this.step(1)"],
    ["row", "this.#d++"],
    ["row", "for (const item of this.items) item.price++"],
    ["order", "super.upgraded(from)"],
    ["group", "this.turn.end()"],
    ["group", "this.answer.resolve()"],
    ["group", "void (async () => { await 1; this.a++ })()"],
  ];
  for (const [slice, hook] of hooks) assert.equal(upgradedSlice(compiled(entry, hook)), slice, hook);
  assert.equal(upgradedSlice(compiled("k => ({ row: k.cache })", "this.a++")), "row");
  const { definition, kind } = compiled(entry, "this.bump()");
  const subclass = { prototype: Object.create(kind.type.prototype, { bump: { value() {} } }) };
  assert.equal(firstSliceReading({ definition, kind } as DeclaredList, changedByUpgraded(subclass, 2)), "group");
  const replaced = compiled(entry);
  Object.assign(replaced.kind.type.prototype, { upgraded() {} });
  assert.equal(upgradedSlice(replaced), "group");
});

test("a local function that is called `list` gets no stamp", () => {
  const text = `const { list } = require("maceken"); exports.count = ((list) => list(() => 1))((...all) => all.length)`;
  assert.equal(programExports(text)["count"], 1);
});

test("the hashes that nodes have stored stay the same", () => {
  const { stamp } = compiled(`k => {
    if (!k.a || /x/.test(k.b)) return;
    return k.tags.map((tag) => ({ group: [twice(tag)], order: k.current?.price ?? 0, row: { text: \`\${k.c}!\` } }));
  }`).definition;
  assert.equal(
    [stamp!.group.hash, stamp!.order.hash, stamp!.row.hash].join(" "),
    "a786364559d1a6d4 fce8ca781b899247 cc724c55e5f69d7b",
  );
});

// ---- drawn functions

/** `@` is a value of the key, and `%` may also use the variables x, y and z. */
const bodies = [
  "return { group: [%], order: %, row: % }",
  "return { row: %, order: %, group: [%] }",
  "if (% > 2) return { group: [%], row: % }; return % > 2 ? { order: %, row: % } : undefined",
  "return [{ group: [%], row: % }, { group: [%], order: %, row: % }]",
  "return k.tags.map((tag) => ({ group: [tag + %], order: %, row: % }))",
  "const rows = []; for (const tag of k.tags) rows.push({ group: [%], order: %, row: % }); return rows",
  "const rows = [{ order: %, row: % }]; rows.push({ group: [rows[0].row], row: % }); return rows",
  "const one = { order: %, row: % }; return one.row > 2 ? one : undefined",
  "return [{ order: %, row: % }].map((one) => ({ group: [one.row], row: one.order }))",
  "const order = %, row = order + %; return { group: [%], order, row }",
  "return { order: %, ...{ group: [%], order: % }, row: % }",
];
const values = "1 3 k.a k.b k.c k.#d k.#e k.sum k.size() readC(k) twice(k.a) k.tags.length k.current.price".split(" ");
const localValues = [...values, ..."x x y y z.length z.length x++ z.pop() drain(z) [z].map(drain)[0]".split(" ")];
const guards = ["", "", "if (from < 2)", "if (from <= 2)", "if (from > 2) return;", "if (from === 1) {} else"];
const steps =
  `this.a++; [this.b] = [9]; ({ n: this.c } = { n: 9 }); delete this.c; this.#d += 5; this.sum = 9; this.bump();
  this.step(1); this.#empty(this.tags);
  this.tags.pop(); drain(this.tags); (this.x = this.tags).length = 0; this.items[0].price++; super.upgraded(from);
  Object.assign(this, { a: 9 }); Object.assign(this.current, { price: 9 }); this["ab"[1]]++; this.x = this.a`.split(
    ";",
  );

/** What the rows must keep if only this slice and later ones have changed. The compiler has no part in it. */
function keptPart(slice: Slice | undefined, entry: string, upgraded?: string): unknown {
  const exported: Record<string, any> = {};
  const plain = { list: (given: unknown) => given, volatile: (make: () => unknown) => make() };
  new Function("exports", "require", program(entry, upgraded))(exported, () => plain);
  const key = new exported["Key"]();
  key.upgraded(2);
  const count = slice === "order" ? 1 : slice === "row" ? 2 : 3;
  return [exported["Key"].rows(key) ?? []].flat().map(({ group, order, row }) => [group, order, row].slice(0, count));
}

test("drawn edits and upgrades change no more than their stamps admit", () => {
  const random = new Random(seed);
  const fill = (piece: string): string =>
    piece === "@" ? random.from(values) : piece === "%" ? random.from(localValues) : piece;
  const seen = new Set<string>();
  for (let round = 0; round < 150; round++) {
    const pieces = `k => { let x = @; const y = x + @, z = [@, 8]; ${random.from(bodies)} }`.split(/([@%])/);
    const filled = pieces.map(fill);
    const at = 1 + 2 * random.below((pieces.length - 1) / 2);
    const entry = filled.join("");
    const edited = filled.with(at, fill(pieces[at]!)).join("");
    const hook = `${random.from(guards)} ${random.from(steps)}`;
    const list = compiled(entry, hook);
    const ofHook = upgradedSlice(list);
    if (ofHook !== "group")
      assert.deepEqual(keptPart(ofHook, entry, hook), keptPart(ofHook, entry), `${entry}\n${hook}`);
    const ofEdit = changedSlice(list, compiled(edited));
    if (ofEdit !== "group") assert.deepEqual(keptPart(ofEdit, edited), keptPart(ofEdit, entry), `${entry}\n${edited}`);
    seen.add(`hook ${ofHook}`).add(`edit ${ofEdit}`);
  }
  assert.equal(seen.size, 8, "each slice, and none, has come up for both");
});
