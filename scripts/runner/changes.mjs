// `npm test -- --changed`: chooses test files for the changes that git reports. A change of the product, its documentation or its
// scripts chooses the folders that the table in CONTRIBUTING.md names. A change in test/ chooses the test files that use that file.
import { existsSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";
import { pathsFromGit, root } from "./repository.mjs";
import { filesOfTier, isLong } from "./test-files.mjs";

/** Returns some of `all`, and says why on standard error. Long files are chosen only if they are wanted, or were edited themselves. */
export function filesForChanges(commit, all, isLongWanted) {
  const changed = [
    ...pathsFromGit("diff", "--name-only", "--no-renames", "--merge-base", commit, "--"),
    ...pathsFromGit("ls-files", "--others", "--exclude-standard"),
  ];
  if (changed.length === 0) {
    console.error(`Nothing has changed since ${commit}. To test earlier commits too, name one: --changed HEAD~1`);
    process.exit(0);
  }
  const { chosen, unknown } = testsOfPaths(changed, all);
  console.error(`Changed since ${commit}: ${summary(changed)}`);
  if (unknown.length > 0) console.error(`No tests are named for ${summary(unknown)}, so the tier quick runs too.`);
  const files = chosen.filter((file) => isLongWanted || !isLong(file) || changed.includes(file));
  if (files.length < chosen.length)
    console.error(`These changes also have ${chosen.length - files.length} long test files. Add --long to run those.`);
  if (files.length === 0) process.exit(0);
  return files;
}

/** Returns the test files for these paths. If there are `unknown` paths, for which no tests are named, they include the tier quick. */
export function testsOfPaths(paths, all) {
  const table = readTable();
  const startsOf = (path) => table.filter((row) => path.startsWith(row.path)).flatMap((row) => row.tests);
  const users = usersOf(
    paths.filter((path) => path.startsWith("test/")),
    all,
  );
  const testsOf = (path) => {
    const starts = startsOf(path);
    return all.filter((file) => users.get(path)?.has(file) || starts.some((start) => file.startsWith(start)));
  };
  // A test file without tests has been removed.
  const unknown = paths.filter((path) => testsOf(path).length === 0 && !path.endsWith(".test.ts"));
  const chosen = new Set([...paths.flatMap(testsOf), ...(unknown.length > 0 ? filesOfTier("quick", all) : [])]);
  return { chosen: all.filter((file) => chosen.has(file)), unknown };
}

/** Returns the beginnings of paths in the table's first column, each with the beginnings of the paths of its tests. */
export function readTable() {
  const section = readFileSync(join(root, "CONTRIBUTING.md"), "utf8").split(/^## Finding your way\s*$/m)[1];
  const namesIn = (cell) => [...cell.matchAll(/`([^`]+)`/g)].map(([, name]) => name);
  return [...section.matchAll(/^\|(.*)\|(.*)\|/gm)].flatMap(([, changed, tests]) =>
    namesIn(changed).map((name) => ({
      // A bare word is a room.
      path: /[./]/.test(name) ? name : `src/${name}/`,
      tests: (tests.includes("of the same name") ? [`${name}/`] : namesIn(tests)).map((start) => `test/${start}`),
    })),
  );
}

/** Returns, for each of these paths below test/, the files that use it directly or through others, and the path itself. */
function usersOf(paths, all) {
  if (paths.length === 0) return new Map();
  // A file also uses the programs that it starts and the files that it reads, so each text that may be a relative path counts.
  const directUsers = new Map();
  const reached = new Set(all);
  for (const file of reached)
    for (const [, name] of readFileSync(join(root, file), "utf8").matchAll(/"([\w./-]+\.\w+)"/g)) {
      const used = name.startsWith("test/") ? name : posix.join(posix.dirname(file), name);
      if (!used.startsWith("test/")) continue;
      directUsers.set(used, [...(directUsers.get(used) ?? []), file]);
      if (/\.[cm]?[jt]sx?$/.test(used) && existsSync(join(root, used))) reached.add(used);
    }
  return new Map(
    paths.map((path) => {
      const users = new Set([path]);
      for (const user of users) for (const next of directUsers.get(user) ?? []) users.add(next);
      return [path, users];
    }),
  );
}

/** Names the rooms and other folders of these paths. */
function summary(paths) {
  return [...new Set(paths.map((path) => path.split("/").slice(0, 2).join("/")))].sort().join(", ");
}
