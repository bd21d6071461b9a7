/**
 * Deletes, cuts or changes one object of an archive or one file of a backup at a time, and judges what the commands do. The
 * judge knows only their exit codes and output, and the model of drawn-history.ts.
 */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { crc32 } from "node:zlib";
import type { Folder } from "../lib/harness.ts";
import type { Random } from "../lib/random.ts";
import type { Docs, History } from "./drawn-history.ts";

/** The objects or files, by their paths. */
export interface Victim {
  /** What the commands are given. */
  readonly location: string;
  list(): Promise<string[]>;
  read(path: string): Promise<Uint8Array>;
  /** Without bytes, it is deleted. */
  write(path: string, bytes: Uint8Array | undefined): Promise<void>;
}

export function filesIn(location: string): Victim {
  const hasData = (path: string): boolean => !path.endsWith(".gitignore") && statSync(join(location, path)).isFile();
  return {
    location,
    list: async () => readdirSync(location, { recursive: true, encoding: "utf8" }).filter(hasData).sort(),
    read: async (path) => readFileSync(join(location, path)),
    write: async (path, bytes) =>
      bytes === undefined ? rmSync(join(location, path)) : writeFileSync(join(location, path), bytes),
  };
}

/** "early": a bit of a sorted file has flipped before its upload, so the checksum in the object's name is right. */
type Harm = "delete" | "cut" | "flip" | "early";

interface Offered {
  readonly from: { readonly turn: number };
  readonly to: { readonly turn: number };
}

export interface Tally {
  tried: number;
  /** The check has named the damage. After the others, all offered turns were exact. */
  named: number;
}

export class DamageTrials {
  readonly #folder: Folder;
  readonly #history: History;
  readonly #random: Random;
  readonly #isInParts: boolean;

  constructor(folder: Folder, history: History, random: Random, isInParts = false) {
    this.#folder = folder;
    this.#history = history;
    this.#random = random;
    this.#isInParts = isInParts;
  }

  /** Tries every harm on every object, or a sample of this size. */
  async run(kind: "archive" | "backup", victim: Victim, sample = Infinity): Promise<Tally> {
    const { location } = victim;
    const whole = await this.#check(kind, location);
    assert.equal(whole.code, 0, whole.text);
    const { report } = await this.#restore(location);
    assert.deepEqual(await this.#docs(), this.#history.steps.at(-1)!.docs);
    const harms = (await victim.list()).flatMap((path) => {
      const canBeEarly = kind === "archive" && path.includes("sorted-");
      return (["delete", "cut", "flip", ...(canBeEarly ? ["early"] : [])] as Harm[]).map((harm) => ({ path, harm }));
    });
    while (harms.length > sample) harms.splice(this.#random.below(harms.length), 1);
    const tally = { tried: 0, named: 0 };
    for (const { path, harm } of harms) {
      const bytes = await victim.read(path);
      if (bytes.length === 0 && harm !== "delete") continue;
      const at = this.#random.below(Math.max(1, bytes.length));
      const flipped = Uint8Array.from(bytes, (byte, index) => (index === at ? byte ^ (1 << (at % 8)) : byte));
      const harmed = harm === "early" ? `${path.slice(0, -8)}${crc32(flipped).toString(16).padStart(8, "0")}` : path;
      await victim.write(path, undefined);
      if (harm !== "delete") await victim.write(harmed, harm === "cut" ? bytes.subarray(0, at) : flipped);
      try {
        tally.named += Number(await this.#judge(kind, location, path, harm, report.turn));
      } catch (error) {
        throw new Error(`${harm} at byte ${at} of ${path}`, { cause: error });
      }
      tally.tried++;
      if (harmed !== path) await victim.write(harmed, undefined);
      await victim.write(path, bytes);
    }
    return tally;
  }

  /** Returns whether the check has named the damage. */
  async #judge(kind: string, location: string, path: string, harm: Harm, lastTurn: number): Promise<boolean> {
    const check = await this.#check(kind, location);
    const { code, text, report } = await this.#restore(location);
    const sort = /^(?:maceken\.)?[a-z]+/.exec(path.split(/[\\/]/).at(-1)!)![0];
    for (const each of [check, { code, text }]) assert.ok(each.code !== 70, each.text);
    if (check.code !== 0 && kind === "archive")
      assert.ok(check.code === 4 && check.text.includes(`/${sort}-`), check.text);
    if (code !== 0) {
      // Without its only snapshot, a log looks like an upload that has just begun, and the archive offers nothing of it.
      const isUnoffered = harm === "delete" && sort === "snapshot" && check.text.includes("has no snapshot");
      assert.ok(check.code !== 0 || isUnoffered, `the check approves, but ${text}`);
      assert.match(text, /MK_[A-Z_]+/);
      await this.#salvage(location, sort === "sorted");
      return !isUnoffered;
    }
    this.#assertExact(await this.#docs(), report.turn, report.turn === lastTurn);
    // Nothing shows that the last piece of a log has ever been uploaded.
    if (report.turn < lastTurn && report.stranded === undefined)
      assert.deepEqual([harm, sort, check.code], ["delete", "log", 0]);
    if (report.stranded?.some(({ isHole }: { isHole: boolean }) => isHole)) assert.notEqual(check.code, 0);
    if (check.code !== 0) return true;
    if (kind === "archive" && !this.#isInParts)
      for (const { from, to } of JSON.parse(check.stdout).stretches as Offered[])
        for (const turn of [from.turn, from.turn + this.#random.below(to.turn - from.turn + 1)]) {
          const earlier = await this.#restore(location, "--at", String(turn));
          assert.equal(earlier.code, 0, earlier.text);
          this.#assertExact(await this.#docs(), turn, false);
        }
    return false;
  }

  /** With the switch, each document that comes back is right, and the others are said to be lost. */
  async #salvage(location: string, mustSucceed: boolean): Promise<void> {
    const { code, text, report } = await this.#restore(location, "--skip-damaged");
    assert.ok(code === 0 || (!mustSucceed && code !== 70), text);
    if (code !== 0) return;
    const docs = await this.#docs();
    const check = await this.#folder.ask("verify", "restored", "--json");
    assert.deepEqual([check.code, JSON.parse(check.stdout).lost?.length], [0, report.lost?.length]);
    if (report.lost === undefined) return this.#assertExact(docs, report.turn, mustSucceed);
    const last = this.#history.steps.at(-1)!.docs;
    for (const [id, doc] of Object.entries(docs)) assert.deepEqual(doc, last[id], id);
  }

  #assertExact(docs: Docs, turn: number, isLast: boolean): void {
    const { steps } = this.#history;
    if (isLast) return assert.deepEqual(docs, steps.at(-1)!.docs);
    if (this.#isInParts) {
      for (const [id, doc] of Object.entries(docs))
        assert.ok(
          steps.some((step) => isDeepStrictEqual(step.docs[id], doc)),
          id,
        );
      return;
    }
    // The turn of the next request may lie before the turn that was noted for it.
    const at = steps.findLastIndex((step) => step.turn <= turn);
    if (!isDeepStrictEqual(docs, steps[at + 1]?.docs)) assert.deepEqual(docs, steps[at]!.docs, `turn ${turn}`);
  }

  async #check(kind: string, location: string): Promise<{ code: number | null; stdout: string; text: string }> {
    const args = kind === "archive" ? ["archive", location, "--verify"] : ["verify", location];
    const { code, stdout, stderr } = await this.#folder.ask(...args, "--json");
    return { code, stdout, text: stdout + stderr };
  }

  async #restore(location: string, ...more: string[]): Promise<{ code: number | null; text: string; report: any }> {
    rmSync(join(this.#folder.path, "restored"), { recursive: true, force: true });
    const { code, stdout, stderr } = await this.#folder.ask("restore", location, "restored", "--json", ...more);
    return { code, text: stdout + stderr, report: code === 0 ? JSON.parse(stdout) : undefined };
  }

  /** The restored documents. The timers are those that the node really has. */
  async #docs(): Promise<Docs> {
    const ask = async (...args: string[]): Promise<any[]> => {
      const { code, stdout, stderr } = await this.#folder.ask(...args, "--json");
      assert.equal(code, 0, stderr);
      return JSON.parse(stdout);
    };
    const docs = await ask("query", "restored", "[...services.values()].map(({ id, text }) => ({ id, text }))");
    const timers = (await ask("timers", "ls", "restored")).map((timer) => JSON.stringify(timer));
    const timersOf = (id: string): number => timers.filter((timer) => new RegExp(`\\b${id}\\b`).test(timer)).length;
    return Object.fromEntries(docs.map(({ id, text }) => [id, { text, timers: timersOf(id) }]));
  }
}
