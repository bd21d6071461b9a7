/** Pairs of small async methods, with what must become of a suspended call when the one replaces the other. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { type Version, VersionedNode } from "../../keys/sleep/versions.ts";
import { withoutFlows } from "./older-frames.ts";

/**
 * In `text`, `A` is short for `await this.a()`, `A(1)` for `await this.a(1)`, and `X` for `this.log.push("x")`. The steps `a` to `c`
 * log their start, and wait for the message `use`. The text is the body of `work(p)`, or else methods, of which the first is called.
 */
export function program(text: string, more: Version = {}): Version {
  const methods = (text.startsWith("async ") ? text : `async work(p) { ${text} }`)
    .replace(/\b([ABC])\b(\()?/g, (_, name, open) => `await this.${name.toLowerCase()}${open ?? "()"}`)
    .replace(/\b[XYZ]\b/g, (name) => `this.log.push("${name.toLowerCase()}")`);
  const order = `event; yes = true; no = false;
    go() { void this.${/[#\w]+(?=\()/.exec(methods)![0]}(1, 2); }
    step(name, values) { this.log.push(name + values.join("")); return this.event = this.turn.event(); }
    ${["a", "b", "c"].map((name) => `${name}(...values) { return this.step("${name}", values); }`).join("\n")}
    use(fails) {
      const { event } = this;
      this.event = undefined;
      if (fails) event.reject(new Rejection("no")); else event?.resolve(this.log.length);
      return event !== undefined;
    }
    show() { return this.log.join(" "); }
    ${methods}`;
  return { order, before: "const first = 1, most = first + 2; let changing = 1; changing++;", ...more };
}

/** In `outcomes`, each `.` is a step that succeeds, and each `!` one that fails. */
export function advance(node: VersionedNode, outcomes: string, id = "k"): void {
  for (const outcome of outcomes) node.call(id, "use", outcome === "!");
}

export function suspended(version: Version, sleeps: boolean, outcomes = ""): VersionedNode {
  const node = new VersionedNode(version, sleeps);
  node.call("k", "make");
  advance(node, outcomes);
  return node;
}

/** Returns the whole log of the call, with `(note)` if the start had one, or else the refusal. */
export function finish(node: VersionedNode, version: Version, outcomes = ""): string {
  const refusal = node.deploy(version);
  if (refusal !== undefined) return `${refusal.code}: ${refusal.message}`;
  const hasNote = node.notes("warn").some((message) => message.includes("; note: "));
  advance(node, outcomes);
  for (let i = 0; i < 20; i++) if (!node.call("k", "use")) break;
  return `${node.call("k", "show")}${hasNote ? " (note)" : ""}`;
}

type Expected = string | RegExp;
/** `outcomes` has a `|` where the deployment is. `older` is given if the frames of 0.5.0 have another result. */
type Case = readonly [before: string, after: string, outcomes: string, expected: Expected, older?: Expected];

export const skips = /Order\.work.* has changed places with .* would skip/;
export const repeats = /Order\.work.* has changed places with .* would repeat/;
const otherBlocks = /is inside other loops/;
const lacks = /which the call did not keep/;
const noFunction = /the function does not exist any more/;
export const retry = (body: string): string =>
  `for (let n = 1; ; n++) try { ${body}; break; } catch { this.log.push(n); }`;
const branches = "if (p) { A; X } else { A; Y }";
const within = (call: string): string => `await this.turn.within("9 d", this.${call})`;

/** Two versions of `work`, in which the field `F` is renamed. The second has the body `after`. */
const renaming = (before: string, after = before, [from, to] = ["open", "due"]): [string, string] => [
  `async work() { ${before} } F = [1, 2];`.replaceAll("F", from),
  `async work() { ${after} } F = [1, 2]; static renamedFields = { "${from}": "${to}" };`.replace(/\bF\b/g, to),
];
const overField = "for (const i of [...this.F]) A(i)";

// biome-ignore format: a table
const cases: Readonly<Record<string, readonly Case[]>> = {
  "fields that renamedFields renames": [
    [...renaming(overField), "|", "a1 a2"],
    [...renaming("for (const i of this.F) A(i)"), "|", "a1 a2"],
    [...renaming(overField, overField, ["#open", "#due"]), "|", "a1 a2"],
    [...renaming("this.F = this.a(); await this.F; X"), "|", "a x"],
    [...renaming("this.F = this.a(); await this.turn.within(1e9, this.F); X"), "|", "a x"],
    [...renaming("this.F = 5; this.F += A; B(this.F)"), "|", "a b6", lacks],
    [...renaming("A; this.F = 0", "this.F = 0; A"), "|", skips, "a"],
    [...renaming(overField, "for (const i of [...this.log]) A(i)"), "|", otherBlocks],
    [renaming(overField)[0], renaming(overField)[1].replace("work", "job"), "|", "a1 a2", noFunction],
    [renaming(overField)[0], renaming(overField)[1].replace(/static.*/, ""), "|", otherBlocks],
  ],
  "steps that change places": [
    ["A; B", "B; A", "|", skips, "a (note)"],
    ["A(1); A(2)", "A(2); A(1)", ".|", repeats, "a1 a2 a1 (note)"],
    ["A; B; C", "B; A; C", "..|", "a b c"],
    ["A; B", "B(1); A", "|", skips, "a (note)"],
    ["A; B", "try { B; A } catch {}", "|", skips],
    ["for (const i of [1, 2]) { A; B }", "for (const i of [1, 2]) { B; A }", "|", skips, "a b a (note)"],
    ["if (p) { A; B }", "B; if (p) A", "|", skips, "a (note)"],
    ["A; B", "try { B } finally { A }", ".|", repeats],
    ["try { A(1) } catch { A(2) }", "try { A(2) } catch { A(1) }", "|", /another branch/, "a1 (note)"],
    ["switch (p) { case 1: A; case 2: B }", "switch (p) { case 2: B; case 1: A }", "|", skips, "a (note)"],
    ["const r = A(1); const s = A(2); B(r); B(s)", "const s = A(2); const r = A(1); B(r); B(s)", "..|", "a1 a2 b1 b2"],
    ["A; if (p) B; else C", "if (p) B; else { A; C }", "|", skips, "a c"],
    ["if (p) { A; B }", "A; if (p) B", "|", "a b"],
    ["for (const i of [1, 2]) { A(i); B(i) }", "for (const i of [1, 2]) A(i); for (const i of [1, 2]) B(i)", ".|", /split from/, "a1 b1 b2"],
    ["for (const i of [1, 2]) A(i); for (const i of [1, 2]) B(i)", "for (const i of [1, 2]) { A(i); B(i) }", ".|", /merged with/, "a1 a2 b2"],
    ["X; A", "A; X", "|", repeats, "x a x"],
    ['A; this.turn.log.info("x")', 'this.turn.log.info("x"); A', "|", "a"],
    ['const { log } = this.turn; A; log.info("x")', 'const { log } = this.turn; log.info("x"); A', "|", "a"],
    ["p = p + 1; A; B(p)", "A; p = p + 1; B(p)", "|", repeats, "a b3"],
    ["const n = ++p; A; B(n)", "A; const n = ++p; B(n)", "|", repeats, "a b3"],
    ["let n = 1; A; n = 2; B(n)", "let n = 1; n = 2; A; B(n)", "|", skips, "a b1"],
    ["const r = this.a(); B; await r", "B; const r = this.a(); await r", "|", repeats, "a b a"],
    ["const n = X; A; B(n)", "A; const n = X; B(n)", "|", repeats, "x a x b3"],
    ["const n = p + 1; A; B(n)", "A; const n = p + 1; B(n)", "|", "a b2"],
    ["A; if (this.no) return; B", "if (this.no) return; A; B", "|", "a b (note)", "a b"],
    ["if (p) A; if (!p) B", "if (!p) B; if (p) A", "|", "a (note)"],
    ["if (p === 1) A; if (p === 2) B", "if (p === 2) B; if (p === 1) A", "|", "a (note)"],
    ["if (p === 1) A; if (p !== 2) B", "if (p !== 2) B; if (p === 1) A", "|", skips, "a (note)"],
    ["A; B", "if (!p) B; else A", "|", "a"],
    ["A; B", "A; B; A", ".|", "a b a"],
  ],
  "synchronous helpers": [
    ["A(1); X", "async work() { await this.f(1); X } f(n) { return this.a(n) }", "|", "a1 x", /is gone/],
    ["async work() { await this.f(1); X } f(n) { return this.a(n) }", "A(1); X", "|", "a1 x", /is gone/],
    ["A(1); A(2); A(3)", "async work() { await this.f(1); await this.f(2); await this.f(3) } f(n) { return this.a(n) }", ".|", "a1 a2 a3", /is gone/],
    ["A(1); A(2)", "async work() { await this.#f(1); await this.#f(2); await this.#f(3) } #f(n) { return this.a(n) }", ".|", "a1 a2 a3", /is gone/],
    ["A(1); A(1)", "async work() { A(1); await this.f() } f(n = 1) { return this.a(n) }", ".|", "a1 a1", /not certain/],
    ["A(1); X", "async work() { await this.f(2); X } f(...all) { return this.a(...all) }", "|", "a1 x", /is gone/],
    ["const r = A(p); B(r)", "async work(p) { const r = await this.f(p); B(r) } f(n) { return this.g(n) } g(n) { const reply = this.a(n); return reply }", "|", "a1 b1", /is gone/],
    [`${within("a()")}; X`, `async work() { ${within("f()")}; X } f() { return this.a() }`, "|", "a x", /is gone/],
    ["await Promise.all([this.a()]); X", "async work() { await Promise.all([this.f()]); X } f() { return this.a() }", "|", "a x", /is gone/],
    ["A(1); A(2)", "async work() { await this.f(2); await this.f(1) } f(n) { return this.a(n) }", "|", skips, /is gone/],
    ["A; X", "async work() { await this.f() } f() { X; return this.a() }", "|", skips, /is gone/],
    ["A; X", "async work() { await this.f(); X } f() { return this.b() }", "|", /is gone/],
    ["A; X", "async work() { await this.f(); X } f() { return [this.a()] }", "|", /is gone/],
    ["A; X", "async work() { await this.f(); X } f() { if (this.no) return; return this.a() }", "|", /is gone/],
    ["A; X", "async work() { await this.f(); X } async f() { return this.a() }", "|", /is gone/],
    ["async work() { A(1); await this.f(2) } f(n) { return this.a(n) }", "async work() { await this.f(2) } f(n) { return this.a(n) }", "|", /is gone/],
    ["A; X", "B; X", "|", /is gone/],
  ],
  "branches": [
    [branches, "if (!p) { A; Y } else { A; X }", "|", "a x", "a y (note)"],
    [branches, "if (this.no) { A; Y; return } A; X", "|", "a x", "a y (note)"],
    ["if (p > 0 && this.yes) { A; X } else { A; Y }", "if (p <= 0 || !this.yes) { A; B } else { A; C }", "|", "a c", "a b (note)"],
    ["if (p) { A; Z; X } else { A; Z; Y }", "if (this.no) { A; Z; Y } else { A; Z; X }", "|", "a z x", "a z y (note)"],
    [branches, "if (!p) { A(2); Y } else { A(1); X }", "|", "a x", "a y (note)"],
    [branches, "if (this.yes) { A; B } else { A; C }", "|", "a b (note)"],
    [branches, "if (!p) { A; X } else { A; Y }", "|", "a x (note)"],
    [branches, "switch (p) { default: A; Y; break; case 1: A; X }", "|", "a x", "a y (note)"],
    ['B(p ? "x" + A : "y" + A)', 'B(!p ? "y" + A : "x" + A)', "|", "a bx1", "a by1 (note)"],
    ["if (p) { A(1); X } else { A(2); Y }", "if (p) { A(2); X } else { A(1); Y }", "|", "a1 x", "a1 y"],
    ["if (p) { A; X } else { B; Y }", "if (p) { B; X } else { A; Y }", "|", /another branch/, "a y"],
    ["if (p) { A; X } else { B; Y }", "if (!p) { B; Y; return } A; X", "|", "a x"],
    ["A; X", "if (!p) { A; Y; return } A; X", "|", "a x", /not certain/],
    ["if (p) A; else B", "if (p) B; else A", "|", "a (note)", "a"],
    ["A; if (p) X; else Y", branches, "|", /not certain/],
  ],
  "try": [
    ["A; B", "try { try { A } catch (e) { X; throw e } B } catch { Y }", "|!", "a x y"],
    ["A", "try { A } finally { X }", "|", "a x (note)"],
    ["try { try { try { A } catch {} } finally { X } } catch {} finally { Y }", "A; X", "|", "a x"],
    ["try { A } catch { C } B", "try { A; B } catch { C }", ".|!", "a b c"],
    ["try { A } catch { B }", "try { try { A } catch { B } } catch { X }", "!|!", "a b x"],
    ["try { A } finally { B }", "try { try { A } finally { B } } catch { X }", "!|", "a b x"],
    ["try { A } catch { B }", "A; B", "!|", otherBlocks],
    ["for (const i of [1, 2]) for (const j of [3, 4]) A(i, j)", "try { for (const i of [1, 2]) for (const j of [3, 4]) A(i, j) } catch {}", ".|", "a13 a14 a23 a24"],
    ["const r = A; B(r)", "let r = 0; try { r = A } catch {} B(r)", "|!", "a b0"],
    ["A; B", "let held = false; try { A; held = true; B } catch { if (held) C }", ".|!", "a b c"],
    ["B", "let held = false; try { A; held = true; B } catch { if (held) C }", "|", lacks],
    ["try { A } catch {} B; A", "A; B; try { A } catch {}", "|", "a b a", "a b a (note)"],
    [branches, `try { ${branches} } catch {}`, "|", "a x", "a x (note)"],
  ],
  "loops and time limits": [
    ["A; B", `${retry("A")} B`, "|!!", "a 1 a 2 a b"],
    [`${retry("A")} B`, "A; B", "!|", "a 1 a b", otherBlocks],
    ["A", "let n = 0; while (true) { n++; try { A; return } catch { B(n) } }", "|!", "a b1 a"],
    ["A", "let n = 0; while (true) { if (p) n++; try { A; return } catch { B(n) } }", "|", lacks],
    ["for (let i = 0; i < 2; i++) A(i)", `for (let i = 0; i < 2; i++) ${retry("A(i)")}`, ".|!", "a0 a1 1 a1"],
    ["for (const i of [1, 2]) A(i)", "let n = 0; for (const i of [1, 2]) { A(i); n++ } B(n)", ".|", lacks],
    ["while (p) A", "let n = 0; while (p) while (true) try { A; break } catch { B(n++) }", ".|", lacks],
    ["while (p--) A; B", "while (p--) { A; B }", ".|", /MK_FRAMES_OUTDATED/],
    ["A", "let ms = 5 * 100; for (let n = most; ; n--) try { A; break } catch { B(n, ms); ms *= 2 }", "|!.!", "a b3500 a b21000 a"],
    ["A", "for (let n = changing; ; n--) try { A; break } catch { B(n) }", "|", lacks],
    ["A", "const ms = [7, 8]; for (let n = 0; n < ms.length; n++) try { A; break } catch { B(ms[n]) }", "|!", "a b7 a"],
    ["A", "const ms = [7, 8], same = ms; same.pop(); A; B(ms)", "|", lacks],
    ["A", "let done = false, n = 0; while (!done && n++ < 3) try { A; done = true } catch { B(n) }", "|!", "a b1 a"],
    ["A", "for (let n = first; ; n++) { const last = n === most; try { A; break } catch { B(last) } }", "|!", "a bfalse a"],
    ["for (let i = 0; i < 2; i++) A", "for (let i = 0; i < 2; i++) { const next = i + 1; A; B(next) }", ".|", lacks],
    ["const n = 7; A", retry("A"), "|!", "a 1 a"],
    ["for (let i = 0; i < 2; i++) A(i)", "for (let i = 1; i <= 2; i++) A(i - 1)", ".|", "a0 a1 a1 (note)", "a0 a1 a1"],
    ["A(0, 1)", "for (let i = 0; i < 2; i++) A(i)", "|", otherBlocks],
    ["try { A } finally { B }", "for (;;) try { A; return } catch {} finally { B }", ".|", otherBlocks],
    ["A; X", `${retry(within("a()"))} X`, "|!", "a 1 a x"],
    [`${within("a(1)")}; A(2)`, "A(1); A(2)", "|", "a1 a2"],
  ],
  "names": [
    ["const r = A; B; C({ r }.r, p)", "async job(q) { const s = A; B; C({ r: s }.r, q) }", ".|", "a b c11"],
    ["async work(p, q) { A; B(p, q) }", "async work(q, p) { A; B(q, p) }", "|", "a b12"],
    ["async work(p, q) { A; B(p, q) }", "async work(q, p) { A; B(p, q) }", "|", "a b12"],
    ["async work(p, q) { A; B(p, q) }", "async work(q, p) { A; B(q, p, 3) }", "|", "a b213 (note)", "a b213"],
    ["let n = p; n += A; B(n)", "let m = p; m += A; B(m)", "|", "a b2"],
    ["let n = p; const f = async () => { A; n++ }; await f(); B(n)", "let m = p; const g = async () => { A; m++ }; await g(); B(m)", "|", "a b2", /is gone/],
    ["let n = p; const f = async () => { A; n++ }; await f(); B(n)", "let m = p; const f = async () => { A; m++ }; await f(); B(m)", "|", "a b2"],
    ["const r = A; B(r); C(r)", `async job(q) { const s = A; ${retry(within("b(s)"))} C(s) }`, ".|!", "a b1 1 b1 c1", noFunction],
    [branches, "async job(q) { try { if (!q) { A; Y; return } A; X } catch { Z } }", "|", "a x", noFunction],
    ["A; X", "async job(p) { let last, n = most; while (n--) try { A; break } catch (e) { last = e } if (n < 0) throw last; X }", "|!", "a a x", noFunction],
    ["const r = A; B; C({ r }.r)", "const s = A; B; C({ s }.s)", ".|", "a b c1", lacks],
    ["const r = A(1); const s = A(2); B; C(r)", "const t = A(1); const u = A(2); B; C(u, t)", "..|", "a1 a2 b c21", lacks],
    ["async work() { A(this.f(1)); X } f(n) { return n }", "async job() { A(this.g(1)); X } g(m) { return m }", "|", "a1 x", noFunction],
    ["const euros = p; A; B(euros)", "const cents = p * 100; A; B(cents)", "|", lacks],
    ["const early = this.yes; A; B; C(early)", "A; const late = this.yes; B; C(late)", ".|", lacks],
    ["const r = A; const s = A; B; C(r)", "const r = A; const s = A; B; C(s)", "..|", "a a b c2"],
    ["async work() { await this.f(); X } async f() { A }", "async work() { try { await this.#g(); X } catch {} } async #g() { A }", "|", "a x"],
    ["async work() { await this.f(); X } async f() { A }", "async job() { await this.g(); X } async g() { A }", "|", "a x"],
    ["async work() { await this.f(); X } f() { return this.a() }", "async work() { await this.g(); X } g() { return this.a() }", "|", "a x", /is gone/],
    ["async work() { await this.f() } f() { return this.a() }", "async work() { await this.g() } g() { return this.b() }", "|", /is gone/],
    ["A; if (p) await this.work(0); X", "async job(p) { A; if (p) await this.job(0); X }", ".|", "a a x x"],
    ["async work() { A } async twin() { A }", "async job() { A } async twin() { A }", "|", "a", /whether it is job or twin/],
    ["async work() { A } async twin() { A }", "async one() { A } async two() { A }", "|", /whether it is one or two/],
    ["async work() { A } async safe() { try { A } catch { X } }", "async safe() { try { A } catch { X } }", "|", noFunction],
    ["A; X", "async job(p) { A; Y }", "|", noFunction],
    ["async work() { A; X } async job() { A; Y }", "async job() { A; X } async work() { A; Y }", "|", "a y (note)"],
  ],
};

/** `isOlder`: the frames are stored as 0.5.0 does it. Keys are awake and asleep in turn. */
export function describeCases(isOlder: boolean): void {
  for (const [title, rows] of Object.entries(cases))
    describe(title, () => {
      for (const [index, [before, after, outcomes, newer, older = newer]] of rows.entries())
        it(`${before} becomes ${after}`, () => {
          const [earlier, later] = outcomes.split("|");
          const first = program(before, isOlder ? { compiled: withoutFlows } : {});
          const actual = finish(suspended(first, index % 2 === Number(isOlder), earlier), program(after), later);
          const expected = isOlder ? older : newer;
          if (typeof expected === "string") assert.equal(actual, expected);
          else assert.match(actual, expected);
        });
    });
}
