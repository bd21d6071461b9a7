/** Loads the apps that a command names. Runs only their top level. */
import { basename, extname } from "node:path";
import { isName } from "../../base/address.ts";
import { MaceKenError } from "../../base/error.ts";
import type { LoaderOptions } from "../../compile/loader/loader.ts";
import { loadDefault, requireFile } from "../../node/running/load-default.ts";
import { AppDefinition, notAnApp } from "../../service/app.ts";
import { isOfAnotherCopy } from "../../base/other-copy.ts";
import { usage } from "./parse.ts";

export interface NamedApp {
  readonly name: string;
  /** As it was given. */
  readonly path: string;
  /** The real path. */
  readonly file: string;
}

/** Reads arguments of the form APP or NAME=APP. A node is named after its file. Errors: MK_FILE_NOT_FOUND, MK_USAGE. */
export function namedApps(command: { readonly name: string }, texts: readonly string[]): NamedApp[] {
  const apps: NamedApp[] = [];
  for (const text of texts) {
    const [, given, path = text] = /^([\w.-]+)=(.+)$/.exec(text) ?? [];
    const file = requireFile(path);
    const name = given ?? basename(path, extname(path));
    const remedy = `name the node yourself: NAME=${path}`;
    if (!isName(name)) throw usage(command, `${JSON.stringify(name)} is not a name for a node; ${remedy}`);
    if (apps.some((other) => other.name === name)) throw usage(command, `two nodes are called ${name}; ${remedy}`);
    apps.push({ name, path, file });
  }
  return apps;
}

/** Errors: MK_FILE_NOT_FOUND, MK_FILE_FAILED, MK_COMPILE_FAILED, MK_APP_INVALID. */
export async function loadApp(file: string, options?: LoaderOptions): Promise<AppDefinition> {
  const found = await loadDefault(file, options);
  if (found instanceof AppDefinition) return found;
  if (found === undefined) throw new MaceKenError("MK_APP_INVALID", `${file} has no default export`);
  if (isOfAnotherCopy(found, AppDefinition)) {
    throw new MaceKenError("MK_APP_INVALID", `${file} uses another copy of maceken than this command`, {
      remedy: "Run the copy that the app imports: npx maceken run …, in the app's folder.",
    });
  }
  throw notAnApp(found, `the default export of ${file}`);
}
