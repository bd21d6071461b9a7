/** Makes each failed assertion fatal if MACEKEN_FATAL_ASSERTIONS is 1, as it is in all processes of this project's tests and campaigns. */
import { assertionPolicy } from "../../base/assert.ts";

assertionPolicy.areAlwaysFatal = process.env["MACEKEN_FATAL_ASSERTIONS"] === "1";
