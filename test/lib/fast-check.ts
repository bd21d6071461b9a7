/** fast-check with the seed of all tests. Imported directly, it would draw a seed of its own. */
import * as fc from "fast-check";
import { seed } from "./seed.ts";

fc.configureGlobal({ seed });

export default fc;
