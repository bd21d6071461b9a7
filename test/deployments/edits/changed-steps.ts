/** Edits that move and change a step, and harmless edits that look like them. The call waits at `A`. */
import assert from "node:assert/strict";
import type { Version } from "../../keys/sleep/versions.ts";
import { program, suspended } from "./places.ts";

/** In `text`, `mail(…)` and `charge(…)` are effects. The steps before `>>` never run, and helpers follow a `|`. */
export function shop(text: string, more: Version = {}): Version {
  const [body = "", helpers = ""] = text.replace(/(?<![.\w])(mail|charge)\(/g, 'this.turn.outside("$1", ').split(" | ");
  const guarded = body.replace(/^(.*) >> /, "if (this.no) { $1 } ");
  return program(`async work(p, q) { ${guarded} } ${helpers}`, {
    before: 'const TIPS = "tips"; function bill(turn, n) { return turn.outside("charge", n); }',
    ...more,
  });
}

/** Returns `repeat` or `skip` for a refusal, `note`, or `fine`. */
export function verdictOf(before: Version, after: Version, sleeps: boolean): string {
  const node = suspended(before, sleeps);
  const refusal = node.deploy(after);
  if (refusal === undefined) return node.notes("warn").some((each) => each.includes("; note: ")) ? "note" : "fine";
  assert.equal(refusal.code, "MK_FRAMES_OUTDATED");
  return /would (repeat|skip)/.exec(refusal.message)?.[1] ?? refusal.message;
}

/** `older` is the verdict for a call of 0.6.0, unless that is `note` in place of a refusal. */
type Case = readonly [
  before: string,
  after: string,
  verdict: "repeat" | "skip" | "moved" | "note" | "fine",
  older?: string,
];

// biome-ignore format: a table
export const changedSteps: readonly Case[] = [
  ['await Promise.all([mail("hi"), charge(5)]) >> A', 'await mail("hi") >> A; await charge(6)', "repeat"],
  ['await mail("hi") >> A; await charge(5)', 'await Promise.all([mail("hi"), charge(5)]) >> A', "skip"],
  ['await mail("tips") >> A; await mail("bye")', 'await mail("bye", p) >> A; await mail(TIPS, p)', "moved"],
  ["await mail(p) >> A; await mail(q)", "await mail(q, 1) >> A; await mail(p, 1)", "moved"],
  ["await charge(1) >> A; await charge(4)", 'await charge(4, "eur") >> A; await charge(1, "eur")', "moved"],
  ['await mail("hi", "de") >> A; await mail("bye", "de")', 'await mail("bye", "en") >> A; await mail("hi", "en")', "moved"],
  ['await mail("hi"); await mail("tips") >> A', 'await mail("hi") >> A; await mail({ name: "tips" }); await mail("bye")', "repeat"],
  ["await charge(5) >> A", "A; await this.pay(5) | pay(n) { return this.#pay(n) } async #pay(n) { await charge(n) }", "repeat"],
  ["await this.pay() >> A | async pay() { await charge(5) }", "A; await charge(5)", "repeat", "fine"],
  ["await charge(5) >> A", "A; await bill(this.turn, 5)", "repeat", "repeat"],
  ["await charge(5) >> A", "A; void charge(5)", "repeat"],
  ["await charge(5) >> A", "A; return charge(5)", "repeat"],
  ["await charge(5) >> A", "A; const pay = async () => { await charge(5) }; await pay()", "repeat"],
  ["await charge(5) >> A", 'A; const { outside } = this.turn; await outside({ effect: "charge" }, 5)', "repeat"],
  ["await charge(5) >> A", 'A; await this.run("charge", 5) | run(name, n) { return this.turn.outside(name, n) }', "repeat", "repeat"],
  ["for (const i of this.log) await charge(i) >> A", "A; await Promise.all(this.log.map(async (i) => { await charge(i, 1) }))", "repeat"],
  ['ref("n/bank").pay(5) >> A', 'A; const bank = ref("n/bank"); await bank.pay(5, p)', "repeat"],
  ["A; await this.bank.pay(5)", "this.bank.pay(5, p) >> A", "skip"],
  ["direct(Order, p).add(5) >> A", "A; direct(Order, p).add(6)", "repeat"],
  ["this.turn.schedule(() => { this.late() }, 5) >> A | late() {}", "A; this.turn.schedule(this.late, 6) | late() {}", "repeat"],
  ["this.credit += 5 >> A", "A; this.credit = this.credit + p", "repeat"],
  ["this.credit++ >> A", "A; this.grant() | grant() { this.credit += 1 }", "repeat"],
  ["this.rows.push(p) >> A", "A; this.rows = [...this.rows, p]", "repeat"],
  ["A; this.rows.get(p).paid = true", "const row = this.rows.get(p); row.paid = true >> A", "skip"],
  ["this.credit += 5 >> A", 'A; this.due += 6 | due = 0; static renamedFields = { credit: "due" }', "repeat"],
  ["this.f() >> A; this.g() | f() { charge(5) } g() {}", "this.f() >> A; this.g() | f() {} g() { charge(5) }", "repeat", "fine"],
  ["await this.f() | async f() { if (this.no) { B; await charge(5) } A }", "await this.f(); await charge(5) | async f() { if (this.no) B; A }", "repeat", "fine"],
  ["await this.f() | async f() { A; await charge(5) }", "await charge(5) >> await this.f() | async f() { A }", "skip", "fine"],
  ["charge(p); charge(1) >> A", "charge(1) >> A; charge(q)", "note"],

  ["const n = p; A; B(n * 100)", "const n = p * 100; A; B(n)", "note"],
  ["const m = p, n = m + 1; A; B(n * 100)", "const m = p * 100, n = m + 1; A; B(n)", "note"],
  ["let n = p; A; n *= 100; B(n)", "let n = p * 100; A; B(n)", "note"],
  ["A; B(p * 100)", "p *= 100; A; B(p)", "note"],
  ["const ok = p > 0; A; if (ok) B", "const ok = p <= 0; A; if (!ok) B", "note"],
  ["const n = p; for (const i of [1, 2]) A(n * 100)", "const n = p * 100; for (const i of [1, 2]) A(n)", "note"],
  ["const o = { n: p }; A; B(o.n)", "const o = { m: p }; A; B(o.m)", "note"],
  ["const n = p; A; this.f(n) | f(n) { charge(n * 100) }", "const n = p * 100; A; this.f(n) | f(n) { charge(n) }", "note"],
  ["const n = this.f(); A; B(n * 100) | f() { return 5 }", "const n = this.f(); A; B(n) | f() { return 500 }", "note"],
  ["const n = p; A; B(n)", "const n = p + 1; A; B(n); C(n)", "fine"],
  ["const n = p; A; B(n)", "const n = p; A; B(n, 1)", "fine"],
  ["const { yes } = this; A; B(yes)", "const { yes, no } = this; A; B(yes, 1)", "fine"],

  ['await mail("hi") >> A; await mail("bye")', 'await mail("hi", p) >> A; await mail("bye", p)', "fine"],
  ['await mail("hi") >> A; await mail("bye")', 'await mail("hello") >> A; await mail("farewell")', "fine"],
  ['await mail("hi"); await mail("tips") >> A; await mail("bye")', 'await mail("hi") >> A; await mail("bye"); await mail("poll")', "fine"],
  ["await charge(p) >> A; await charge(q)", "await charge(q / 10) >> A; await charge(this.rest)", "fine"],
  ['await mail("hi") >> A', "A; await charge(5)", "fine"],
  ["await charge(5) >> A", "await charge(5, p) >> A; await charge(1)", "fine"],
  ['await Promise.all([mail("hi"), charge(5)]) >> A', 'await charge(5); await mail("hi") >> A; await mail("bye")', "fine"],
  ["await charge(5) >> A; await charge(6)", "await this.pay(5) >> A; await this.pay(6) | pay(n) { return charge(n) }", "fine"],
  ['this.f() >> A | f() { mail("hi"); this.sent++ }', 'A; this.g() | g() { mail("bye"); this.sent++ }', "fine"],
  ["await this.f() | async f() { A; await charge(5); B }", "await this.f(); await charge(5); B | async f() { A }", "fine"],
  ["this.f() >> A; this.g() | f() { charge(5) } g() {}", 'this.f() >> A; this.g() | f() { charge(6) } g() { mail("bye") }', "fine"],
  ['this.state = "open" >> A', 'A; this.state = "done"', "fine", "note"],
  ["await this.car.book() >> A", "A; await this.hotel.book()", "fine"],
  ['this.turn.log.info("a"); this.check(1) >> A | check() {}', 'A; this.turn.log.info("b"); this.check(2) | check() {}', "fine"],
  ["const rows = this.log.slice(); rows.push(1) >> A", "A; const rows = [...this.log]; rows.push(2)", "fine"],
];
