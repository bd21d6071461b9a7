/** Finds the kept tests that this tree still has. They need not run twice, and run again as soon as somebody edits or deletes their copy here. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { repository } from "../../lib/consumer-project.ts";

/** These run the release's templates, examples and documents, or depend on what the package contains. */
const ofPrograms = /^(?:examples|projects|test\/(?:docs|examples|pack|types))\//;

/** Without the layout, and without `defaults: "0.9"`, which does nothing. */
const essenceOf = (text: string): string =>
  text
    .replace(/^import .*\/defaults\.ts";$/gm, "")
    .replace(/\bdefaults: (?:newestDefaults|"0\.9"|"\$\{newestDefaults\}")/g, "")
    .replace(/[\s,]/g, "");

/** Whether `test` in `directory` is the same here, and so is each module that it names, apart from the general helpers in test/lib/. */
export function isRepeatedHere(directory: string, test: string): boolean {
  if (ofPrograms.test(test)) return false;
  // The loop also visits the files that it adds.
  const files = new Set([test]);
  for (const file of files) {
    const [kept, own] = [readFileSync(join(directory, file), "utf8"), join(repository, file)];
    if (!existsSync(own) || essenceOf(kept) !== essenceOf(readFileSync(own, "utf8"))) return false;
    for (const [, name] of kept.matchAll(/"([\w./-]+\.[cm]?[jt]s)"/g))
      for (const path of [join(dirname(file), name!), name!])
        if (/^(?:examples\/|test\/(?!lib\/))/.test(path) && existsSync(join(directory, path))) files.add(path);
  }
  return true;
}
