/** Goal: a released value of `defaults` never changes its meaning, and neither does its absence. The other tests here show what each row does. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultsFor, defaultsTable } from "#maceken/service/defaults.js";
import { releasesSince } from "../../fixtures/releases.ts";

/** The rows that each value has brought, with their values before and after. Never edit a released entry. */
const released: Record<string, Record<string, [before: unknown, after: unknown]>> = {
  "0.6": {
    fair: [false, true],
    needsOwner: [false, true],
    unnamedKeysSleep: [false, true],
    awakeMemory: [undefined, "256MB"],
    fixedEnd: [false, true],
    effectTimeoutMs: [Infinity, 300_000],
    effectRetries: [
      { tries: 5, maxRetryDelayMs: 10_000 },
      { tries: 20, maxRetryDelayMs: 300_000 },
    ],
    cancelsPlainEffects: [false, true],
    exactPaths: [false, true],
    undoesUnfitAnswers: [false, true],
    storesReads: [true, false],
    skipsArguments: [false, true],
    passesSecondArguments: [false, true],
    simulatesCrypto: [false, true],
    refusesUnknownOptions: [false, true],
  },
  "0.7": {
    assertionsEndNode: [false, true],
    refusesWrongServer: [false, true],
    refusesChangedSteps: [false, true],
    blamesAppForFrames: [false, true],
    renewsVolatiles: [false, true],
    postponesVolatiles: [false, true],
    passesHeldMessages: [false, true],
    fairRequests: [false, true],
    refusesRepeatedUpgrade: [false, true],
    movesSchedules: [false, true],
    rebuildsOnSuspicion: [true, false],
    // 0.7.0 gave these to all programs. Its programs with "0.7" keep them.
    pausesTimers: [false, true],
    awaitsLateCalls: [false, true],
    closesTypedStreams: [false, true],
    overridesKeepAlive: [false, true],
    samplesFewKeys: [false, true],
  },
  "0.8": {
    holdsRefusals: [false, true],
    warnsOfBrokenCalls: [false, true],
    mergesEqualMatches: [false, true],
    searchVersion: [1, 2],
    // 0.8.0 gave these to all programs. Its programs with "0.8" keep them.
    cancelsJoins: [false, true],
    isolatesThreads: [false, true],
  },
};

test("the value of each release is pinned", () => {
  const values = releasesSince("0.6.0").map(({ version }) => version.replace(/\.\d+$/, ""));
  assert.deepEqual(Object.keys(released), [...new Set(values)]);
});

test("a released value changes its own rows, and no later ones", () => {
  const expected = Object.fromEntries<unknown>(
    Object.entries(defaultsTable).map(([name, row]) => [name, row.before[0]]),
  );
  assert.deepEqual(defaultsFor(undefined), { ...expected, version: undefined });
  for (const [version, rows] of Object.entries(released)) {
    for (const [name, [before, after]] of Object.entries(rows)) {
      assert.deepEqual(expected[name], before, name);
      expected[name] = after;
    }
    assert.deepEqual(defaultsFor(version), { ...expected, version });
  }
});
