/** Runs test/async/random-programs.test.ts with the cases that it leaves out as a short test. */
import { takeAllSamples } from "../lib/sample.ts";

takeAllSamples();
await import("../async/random-programs.test.ts");
