/** Finds the optional peer dependencies, which the program installs. */
import { createRequire } from "node:module";
import { MaceKenError } from "../base/error.ts";

/** `user` is the feature that needs the package. Errors: MK_PACKAGE_MISSING. */
export function pathOfPackage(name: string, user: string): string {
  try {
    return createRequire(import.meta.url).resolve(name);
  } catch (cause) {
    const remedy = `npm install ${name}`;
    throw new MaceKenError("MK_PACKAGE_MISSING", `${user} needs the package ${name}`, { remedy, cause });
  }
}
