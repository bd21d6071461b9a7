/** Goal: K1 to K10 also hold for an app without `defaults`. Method: the crash points of crashpoints.long.test.ts. */
import { noDefaults } from "../lib/defaults.ts";
import { describeCrashPoints } from "./campaign-sample.ts";

describeCrashPoints(noDefaults);
