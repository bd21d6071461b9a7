/**
 * Goal: grants and time slices together keep a rate and starve no part, under faults that `maceken/testing` does not have. Method: the
 * protocol without kernels, with slow disks and networks, cut connections, hung and killed parts, and parts that only know slices.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { RateEvent } from "#maceken/kernel/contract/kernel-input.js";
import { GrantedRates, type GrantedRatesKernel } from "#maceken/kernel/rates/granted-rates.js";
import { slicesOf, untilSliceMs } from "#maceken/kernel/rates/rate-shares.js";
import { NodeState, type StoredRate } from "#maceken/turn/state/node-state.js";
import { Random } from "../lib/random.ts";
import { firstSeedOf } from "../lib/seed.ts";
import { assertRate } from "./rate-judge.ts";

const tickMs = 50;
const faultsEndAt = 100_000;

interface Process {
  /** Events and syncs take effect in their order, each not before its time. */
  readonly inbox: { readonly at: number; readonly event: RateEvent }[];
  hangsUntil: number;
  step(): void;
}

function run(seed: number): void {
  const random = new Random(seed);
  const partCount = random.from([2, 4, 8]);
  const rate = { count: 1 + random.below(partCount - 1), perMs: random.from([500, 3_000]) };
  const maxDelayMs = random.from([1, 200, 1_500]);
  const oldPart = random.below(3 * partCount);
  const starts: number[] = [];
  const lastStarts = Array<number>(partCount).fill(-Infinity);
  const disks: (Map<string, StoredRate> | undefined)[] = [];
  /** By part, its connection to part 0; and by connection, that part. */
  const connections = new Map<number, number>();
  const partsOf: number[] = [];
  let now = 0;

  const post = (to: number, event: RateEvent): void => {
    processes[to]!.inbox.push({ at: now + random.below(maxDelayMs), event });
  };
  const tellBoth = (part: number, what: "opened" | "closed"): void => {
    const connection = connections.get(part)!;
    post(0, { part, connection, what });
    post(part, { part: 0, connection, what });
  };
  const cut = (part: number): void => {
    if (connections.has(part)) tellBoth(part, "closed");
    connections.delete(part);
  };
  const started = (index: number): void => {
    starts.push(now);
    lastStarts[index] = now;
  };

  function oldProcess(index: number): Process {
    const slices = slicesOf(rate, { node: "n", index, count: partCount });
    const step = (): void => {
      if (untilSliceMs(slices, now) === 0 && now >= lastStarts[index]! + rate.perMs) started(index);
    };
    return { inbox: [], hangsUntil: 0, step };
  }

  function newProcess(index: number): Process {
    if (index === oldPart) return oldProcess(index);
    const beganAt = now;
    const inbox: Process["inbox"] = [];
    const syncs: { readonly at: number; readonly rates: Map<string, StoredRate> }[] = [];
    const emit: GrantedRatesKernel["emit"] = (effect) => {
      assert.ok(effect.kind === "rate");
      const { connection, message } = effect;
      const part = partsOf[connection]!;
      if (connections.get(part) === connection)
        post(index === 0 ? part : 0, { part: index, connection, what: message });
    };
    const kernel = {
      state: Object.assign(new NodeState(1, "n"), { rates: new Map(disks[index]) }),
      executed: 0,
      clock: { now, skew: 0, processMs: 0 },
      options: { app: { effects: { job: true } } as never, part: { node: "n", index, count: partCount } },
      mayRunTurns: true,
      emit,
    };
    const rates = GrantedRates.of(kernel, {
      rateOf: () => rate,
      durable: () => kernel.executed - syncs.length,
      runTurn(_, change) {
        change(kernel.state);
        kernel.executed++;
        syncs.push({ at: now + random.below(maxDelayMs), rates: new Map(kernel.state.rates) });
      },
      changed() {},
    })!;
    const permits = rates.permitsOf("job")!;
    let isWanted = true;
    let hasTaken = false;
    let mayBeLate = true;
    const step = (): void => {
      Object.assign(kernel.clock, { now, processMs: now - beganAt });
      while (syncs.length > 0 && syncs[0]!.at <= now) disks[index] = syncs.shift()!.rates;
      while (inbox.length > 0 && inbox[0]!.at <= now) rates.hear(inbox.shift()!.event);
      rates.advance();
      if (random.below(60) === 0) isWanted = !isWanted || now > faultsEndAt;
      if (isWanted && permits.hasPermit) {
        permits.take();
        hasTaken = true;
      }
      // No try is late twice in a row, because one that keeps missing its slice starts outside of it.
      if (hasTaken && (!mayBeLate || random.below(2) === 0)) {
        hasTaken = false;
        mayBeLate = permits.admit(now - beganAt, true);
        if (mayBeLate) started(index);
      }
      permits.request(isWanted);
      rates.write();
    };
    return { inbox, hangsUntil: 0, step };
  }

  const processes = Array.from({ length: partCount }, (_, index) => newProcess(index));
  for (; now < 2.5 * faultsEndAt; now += tickMs) {
    const part = random.below(partCount);
    // Faults are most telling right after a start.
    const odds = lastStarts[part] === now - tickMs ? 4 : 300;
    const fault = now < faultsEndAt ? random.below(odds) : -1;
    if (fault === 0) cut(part);
    else if (fault === 1) processes[part]!.hangsUntil = now + random.below(8_000);
    else if (fault === 2) {
      for (const each of part === 0 ? [...connections.keys()] : [part]) cut(each);
      processes[part] = newProcess(part);
    } else if (part !== 0 && !connections.has(part) && random.below(20) === 0) {
      connections.set(part, partsOf.length);
      partsOf.push(part);
      tellBoth(part, "opened");
    }
    for (const process of processes) if (process.hangsUntil <= now) process.step();
  }
  assertRate(starts, rate.count, rate.perMs, `seed ${seed}:`);
  assert.ok(Math.min(...lastStarts) > 1.3 * faultsEndAt, `seed ${seed}: a part starves: ${lastStarts}`);
}

test("the rate holds in every window, and every part gets starts", () => {
  const count = 100;
  for (let offset = 0; offset < count; offset++) run(firstSeedOf(count) + offset);
});
