/**
 * `node --import maceken/register main.ts`: installs the write barrier and the compiling loader before any module of
 * the program is loaded. Just import it; it exports nothing.
 */
import { installLoader } from "../compile/loader/loader.ts";
import { installRuntime } from "../async/install.ts";
// The program imports this in any case. Loaded now, its files do not go through the loader that is installed below.
import "../index.ts";

if (!process.features.require_module)
  throw new Error(`maceken needs Node.js 20.19 or later, but not 21 or 22.0 to 22.11. This is ${process.version}.`);
installRuntime();
installLoader();
