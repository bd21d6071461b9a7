/** What the loader needs at its first cache miss. source-compiler.ts loads this file by its name, so the two stay side by side. */
export * from "../module/compile-module.ts";
export * from "../module/detect-format.ts";
export * from "../module/test-lines.ts";
export * from "../text/inline-map.ts";
