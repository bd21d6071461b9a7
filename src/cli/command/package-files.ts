/** Files of this package that commands use, such as the pages of docs/errors. */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { packageUrl } from "../../base/package-location-node.ts";

export function version(): string {
  return (JSON.parse(readFileSync(packageFile("package.json"), "utf8")) as { version: string }).version;
}

export function packageFile(name: string): string {
  return fileURLToPath(packageUrl(name));
}
