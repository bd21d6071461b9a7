/** The file that a child of `maceken run` starts with: part-node.ts, loaded with the code cache as the command is. */
import { loadWithCodeCache } from "../../compile/loader/code-cache.ts";

loadWithCodeCache();
await import("./part-node.ts");
