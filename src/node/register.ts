/**
 * `node --import maceken/register main.ts`: installs the write barrier and the compiling loader before any module of
 * the program is loaded. Just import it; it exports nothing.
 */
import { installLoader } from "../compile/loader/loader.ts";
import { whyNodeIsTooOld } from "../compile/loader/node-version.ts";
import { installRuntime } from "../async/install.ts";
// The program imports this in any case. Loaded now, its files do not go through the loader that is installed below.
import "../index.ts";

const refusal = whyNodeIsTooOld();
if (refusal !== undefined) throw new Error(refusal);
installRuntime();
installLoader();
