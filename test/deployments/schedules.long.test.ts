/** Goal: no history of edits doubles or loses a firing. Method: many more drawn histories than in schedules.test.ts. */
import { test } from "node:test";
import { firstSeedOf } from "../lib/seed.ts";
import { judgeHistory } from "./drawn-schedules.ts";

const histories = 600;

test("many drawn edits of a schedule agree with a model", () => {
  for (let at = 0; at < histories; at++) judgeHistory(firstSeedOf(histories) + at);
});
