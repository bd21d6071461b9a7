// The script that build.ts has made. The hashes of its sources keep an outdated page from being deployed.
import { hash } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";

export const scriptFile = "build/page.js";
const hashesFile = "build/hashes.json";
const hashOf = (file: string) => (existsSync(file) ? hash("sha256", readFileSync(file)) : undefined);

export function recordBuild(sources: string[]) {
  const hashes = [scriptFile, ...sources].map((file) => [file, hashOf(file)]);
  writeFileSync(hashesFile, JSON.stringify(Object.fromEntries(hashes)));
}

/** Ends the process unless the script was built from the present files. */
export function readBuiltPage() {
  if (!existsSync(hashesFile)) refuse("The page has not been built.");
  const hashes: Record<string, string> = JSON.parse(readFileSync(hashesFile, "utf8"));
  const changed = Object.keys(hashes).find((file) => hashOf(file) !== hashes[file]);
  if (changed) refuse(`${changed} has been changed or removed since the page was built.`);
  return { contents: readFileSync(scriptFile), etag: `"${hashes[scriptFile]}"` };
}

function refuse(reason: string): never {
  console.error(`${reason} Run "npm run build", and start again.`);
  process.exit(2);
}
