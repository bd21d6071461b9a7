/** Runs test/node/stopped-node.test.ts with the cases that it leaves out as a short test. */
import { takeAllSamples } from "../lib/sample.ts";

takeAllSamples();
await import("../node/stopped-node.test.ts");
