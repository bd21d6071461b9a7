/**
 * The values of `app({ defaults })` for tests. The guarantees are made for the newest value, so a test app takes `newestDefaults` unless its
 * subject is an older behaviour. test/runner/chosen-defaults.test.ts refuses an app that has chosen nothing.
 * This file imports nothing, so that judges can use it.
 */

export const newestDefaults = "0.9";

/** The choice of an app that behaves as before 0.6.0. */
export const noDefaults = undefined;

export const olderDefaults = [noDefaults, "0.6", "0.7", "0.8"] as const;

export type TestDefaults = typeof newestDefaults | (typeof olderDefaults)[number];

/** A generator picks one entry: the newest value in six of ten programs, and each older value in one. */
export const weightedDefaults: readonly TestDefaults[] = [...Array(6).fill(newestDefaults), ...olderDefaults];

/** Whether an app with the setting `defaults` has the behaviour that `version` has introduced. */
export function hasDefaults(defaults: string | undefined, version: NonNullable<TestDefaults>): boolean {
  return defaults !== undefined && Number(defaults.slice(2)) >= Number(version.slice(2));
}
