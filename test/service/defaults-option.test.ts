/** Goal: a program of 0.9.0 still starts, and one that asks for other `defaults` is told what to do. Method: `app` gets each value. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { app } from "maceken";

/** Leaves out when the app was made. */
const settingsOf = (made: object) => ({ ...made, madeAt: 0, servicesAt: 0 });

test('`defaults: "0.9"` changes nothing, and undefined counts as absent', () => {
  for (const defaults of ["0.9", undefined] as const)
    assert.deepEqual(settingsOf(app({ version: 1, defaults })), settingsOf(app({ version: 1 })));
});

test("any other value is refused, with the upgrade step as the remedy", () => {
  for (const defaults of ["0.8", "0.10", 0.9, null, { currency: "EUR" }])
    assert.throws(() => app({ version: 1, defaults: defaults as never }), {
      code: "MK_APP_INVALID",
      message: /^`defaults` is /,
      remedy: /^Set defaults: "0\.9" while you run MaceKen 0\.9\.0.*--dry-run.*remove the setting/,
    });
});
