/** Runs test/log/damage.test.ts with the cases that it leaves out as a short test. */
import { takeAllSamples } from "../lib/sample.ts";

takeAllSamples();
await import("../log/damage.test.ts");
