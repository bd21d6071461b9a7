/** For tests that go on with another version of a package in the same process. */
import { withdrawClasses } from "#maceken/heap/classes/class-registry.js";
import { packageOf } from "#maceken/heap/classes/renamed-classes.js";

/** From now on, the names of the package's classes in a log mean the classes that are loaded next. */
export function forgetPackage(packageName: string): void {
  withdrawClasses((compiledName) => packageOf(compiledName) === packageName);
}
