/** Keeps a new node out of the folders that a framework deletes at each build. The standalone server of Next.js runs in one. */
import { existsSync, readdirSync, realpathSync, statSync } from "node:fs";
import { join, basename, dirname } from "node:path";
import { MaceKenError } from "../../base/error.ts";
import type { Note } from "../../kernel/contract/kernel-effect.ts";
import { isUnused } from "../../log/disk/data-directory.ts";

/** Those of Next.js, Nuxt and Nitro, and SvelteKit. Next.js marks a folder of another name with its file `BUILD_ID`. */
const outputFolders: ReadonlySet<string> = new Set([".next", ".nuxt", ".output", ".svelte-kit"]);

/** Errors: MK_USAGE. A node that is there already only gets a warning, so that its data open. */
export function refuseBuildOutput(directory: string, onNote: (note: Note) => void): void {
  let existing = directory;
  while (!existsSync(existing) && existing !== dirname(existing)) existing = dirname(existing);
  // A link or a mount may lead out of the output.
  const real =
    existing === directory ? realpathSync(directory) : join(realpathSync(existing), directory.slice(existing.length));
  let output = real;
  while (!outputFolders.has(basename(output)) && !isOutputOfNext(output)) {
    if (output === dirname(output)) return;
    output = dirname(output);
  }
  if (existsSync(output) && statSync(output).dev !== statSync(existing).dev) return;
  const message = `the data directory ${directory} is inside ${output}, which the next build deletes`;
  const remedy = "Give the node an absolute path outside of the build's output, on a permanent disk.";
  if (existing !== directory || isUnused(readdirSync(directory)))
    throw new MaceKenError("MK_USAGE", message, { remedy });
  onNote({ level: "warn", message, fields: { remedy: `Stop the node, and move that directory. ${remedy}` } });
}

function isOutputOfNext(folder: string): boolean {
  return existsSync(join(folder, "BUILD_ID")) && existsSync(join(folder, "build-manifest.json"));
}
