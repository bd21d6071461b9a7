/** Starts as an operator does who accepts the loss that a refusal lists. */
import assert from "node:assert/strict";
import { MaceKenError } from "#maceken/base/error.js";

/** The value of `--accept-loss` in a refusal or in its text. */
export function wordsIn(refusal: MaceKenError | string): string {
  const text = typeof refusal === "string" ? refusal : refusal.remedy;
  return /--accept-loss\s+([\w,]+)/.exec(text)?.[1] ?? assert.fail(`no option is named in: ${text}`);
}

/** `start` must be refused, and succeed with the value that the refusal names. Returns the refusal. */
export function acceptingLoss(start: (acceptLoss: string | undefined) => void): MaceKenError {
  try {
    start(undefined);
  } catch (error) {
    if (!(error instanceof MaceKenError) || error.code !== "MK_UPGRADE_FAILED") throw error;
    start(wordsIn(error));
    return error;
  }
  assert.fail("the start was not refused");
}
