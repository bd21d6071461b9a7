// Part of the build: finds paths of this machine in the files that `npm pack` takes. Such a path works in every test that runs in the
// checkout. For users it leads nowhere, or to a file that somebody else has put there.
import { existsSync, readdirSync, readFileSync, realpathSync, statSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { pathToFileURL } from "node:url";

const absoluteImport = /\b(?:from|import|require) ?\(?["'](?:file:|\/\w|[A-Za-z]:[\\/])[^"'\s]*/;

/** Returns a line for each packed file that has such a path. */
export function findMachinePaths(root) {
  const folders = [root, realpathSync(root), dirname(realpathSync(join(root, "node_modules")))];
  // The manual's examples may name a home folder, or a short one like /app, in which somebody happens to build.
  const inWritten = folders.filter(isDistinctive).map(patternOf);
  const inBuilt = [
    ...[...folders, homedir()].filter(isDistinctive).map(patternOf),
    ...folders
      .flatMap((folder) => ["dist", "node_modules", "src"].map((name) => join(folder, name)))
      .filter(isDistinctive)
      .map(patternOf),
    absoluteImport,
  ];
  return packedFiles(root).flatMap((name) => {
    const text = readFileSync(join(root, name), "utf8");
    const patterns = name.startsWith("dist/") ? inBuilt : inWritten;
    const found = patterns.map((pattern) => pattern.exec(text)).find((match) => match !== null);
    return found === undefined ? [] : [`${name}: ${found[0]}`];
  });
}

function isDistinctive(folder) {
  return /[^\\/:][\\/][^\\/]/.test(folder);
}

/** Matches the folder with either separator, in a string literal, and in a URL. */
function patternOf(folder) {
  const spellings = [folder, pathToFileURL(folder).pathname].map((path) =>
    path
      .replace(/[\\/]$/, "")
      .split(/[\\/]/)
      .map((name) => name.replace(/[$()*+.?[\]^{|}]/g, "\\$&"))
      .join("[\\\\/]{1,4}"),
  );
  return new RegExp(`(?:${spellings.join("|")})(?![\\w-])[^"'\\s]*`);
}

/** The files of both packages, and the declarations that stay unpublished. A copy that is only built lacks the documents. */
function packedFiles(root) {
  const { files } = JSON.parse(readFileSync(join(root, "package.json"), "utf8"));
  const filesAt = (name) => {
    if (files.includes(`!${name}`) || name.endsWith("/node_modules") || !existsSync(join(root, name))) return [];
    if (!statSync(join(root, name)).isDirectory()) return [name];
    return readdirSync(join(root, name)).flatMap((entry) => filesAt(`${name}/${entry}`));
  };
  const filesOf = (entry) => {
    const [folder, ending = ""] = entry.split("/**/*");
    return filesAt(folder).filter((name) => name.endsWith(ending));
  };
  return [...new Set(["package.json", "README.md", "LICENSE", "create-maceken", ...files].flatMap(filesOf))];
}
