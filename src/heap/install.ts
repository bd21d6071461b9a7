/**
 * Installs the write barrier where compiled modules look for it, and wraps engine functions that write into objects.
 * Done once in a process.
 */
import { barrier } from "./changes/barrier.ts";
import { borrowed, installBorrowedApply } from "./changes/borrowed-methods.ts";
import { installNativeWriters } from "./changes/native-writers.ts";
import { privateCell, withSideTables } from "./changes/side-tables.ts";
import { trackSubclass } from "./changes/tracked-collections.ts";
import { registerClass } from "./classes/class-registry.ts";
import { registerModule } from "./classes/constants.ts";
import { noteConstructors } from "./classes/constructor-functions.ts";
import { noteArrow } from "./classes/stored-arrows.ts";
import { noteModuleWrite, noteStaticWrite } from "./module-writes.ts";

const name = "__macekenBarrier";

/**
 * `asyncRuntime` is the member for durable async functions. It is passed in because `heap/` may not import `async/`.
 */
export function installBarrier(asyncRuntime: object): void {
  const place = globalThis as unknown as Record<string, unknown>;
  if (place[name] !== undefined) return;
  Object.defineProperty(globalThis, name, {
    value: {
      ...barrier,
      r: registerCompiled,
      i: noteConstructors,
      f: borrowed,
      q: noteArrow,
      p: privateCell,
      n: registerModule,
      m: noteModuleWrite,
      s: noteStaticWrite,
      d: asyncRuntime,
    },
  });
  installNativeWriters();
  installBorrowedApply();
}

function registerCompiled(...[type, name, info]: Parameters<typeof registerClass>): void {
  trackSubclass(type.prototype);
  registerClass(type, name, info === undefined ? undefined : withSideTables(info));
}
