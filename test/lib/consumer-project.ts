/**
 * A project that uses maceken as a stranger does: the package comes out of the tarball of `npm pack`, never out of this
 * tree. Its dependencies are either linked from this
 * tree (quick, no network) or installed by npm.
 */
import { execFileSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

export const repository = fileURLToPath(new URL("../..", import.meta.url));

export interface Tarball {
  readonly file: string;
  readonly packedBytes: number;
  readonly unpackedBytes: number;
  readonly paths: readonly string[];
}

let own: { readonly tarball: Tarball; readonly bytes: Buffer } | undefined;

/**
 * Packs what was built last, once for all tests of a run, because npm takes many seconds for it. `npm test` builds before; building here
 * would pull files from under tests that run beside.
 */
export function packInto(directory: string): Tarball {
  if (own === undefined) {
    const tarball = packForRun() ?? pack(directory, repository);
    own = { tarball, bytes: readFileSync(tarball.file) };
  }
  const file = join(directory, basename(own.tarball.file));
  writeFileSync(file, own.bytes);
  return { ...own.tarball, file };
}

/** The first process of a run packs, and the others wait for it. Returns undefined outside of a run, or if the wait is in vain. */
function packForRun(): Tarball | undefined {
  const run = process.env["MACEKEN_RUN_FOLDER"];
  if (run === undefined) return undefined;
  const folder = join(run, "packed");
  const description = join(folder, "tarball.json");
  try {
    mkdirSync(folder);
  } catch {
    const deadline = performance.now() + 5 * 60_000;
    while (existsSync(folder) && !existsSync(description) && performance.now() < deadline)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
    return existsSync(description) ? (JSON.parse(readFileSync(description, "utf8")) as Tarball) : undefined;
  }
  try {
    const tarball = pack(folder, repository);
    writeFileSync(`${description}.partial`, JSON.stringify(tarball));
    renameSync(`${description}.partial`, description);
    return tarball;
  } catch (error) {
    removeDirectory(folder);
    throw error;
  }
}

export function pack(directory: string, from: string): Tarball {
  const said = execFileSync(
    "npm",
    ["pack", "--ignore-scripts", "--json", "--loglevel=error", "--pack-destination", directory],
    { cwd: from, encoding: "utf8" },
  );
  const [packed] = JSON.parse(said) as [
    { filename: string; size: number; unpackedSize: number; files: { path: string }[] },
  ];
  return {
    file: join(directory, packed.filename),
    packedBytes: packed.size,
    unpackedBytes: packed.unpackedSize,
    paths: packed.files.map((file) => file.path),
  };
}

export function temporaryDirectory(name: string): string {
  return mkdtempSync(join(tmpdir(), `maceken-${name}-`));
}

export function removeDirectory(directory: string): void {
  rmSync(directory, { recursive: true, force: true });
}

/** Writes files by relative path. */
export function writeFiles(directory: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
}

/** `node_modules` with the unpacked tarball as maceken, and links to the named packages of this tree. */
export function linkedProject(directory: string, tarball: Pick<Tarball, "file">, linked: readonly string[]): void {
  const modules = join(directory, "node_modules");
  mkdirSync(join(modules, "maceken"), { recursive: true });
  execFileSync("tar", ["-xf", tarball.file, "-C", join(modules, "maceken"), "--strip-components=1"]);
  writeFiles(directory, { "package.json": JSON.stringify({ name: "consumer", private: true, type: "module" }) });
  for (const name of linked) {
    const target = join(modules, name);
    if (existsSync(target)) continue;
    mkdirSync(dirname(target), { recursive: true });
    symlinkSync(join(repository, "node_modules", name), target, "dir");
  }
}

/** What npm would install with the package, so that it runs, and its command. */
export function installedProject(
  directory: string,
  tarball: Pick<Tarball, "file">,
  more: readonly string[] = [],
): void {
  linkedProject(directory, tarball, [
    "@jridgewell",
    "@oxc-parser",
    "@oxc-project",
    "@oxc-transform",
    "@peculiar",
    "@standard-schema",
    "croner",
    "sorted-btree",
    "magic-string",
    "oxc-parser",
    "oxc-transform",
    "pure-rand",
    ...more,
  ]);
  mkdirSync(join(directory, "node_modules/.bin"));
  symlinkSync("../maceken/bin/maceken.js", join(directory, "node_modules/.bin/maceken"));
}

export interface TypeCheck {
  readonly ok: boolean;
  /** The compiler's messages. */
  readonly output: string;
}

/** Runs TypeScript over `files` with the options a strict consumer would use. */
export function typeCheck(
  directory: string,
  files: readonly string[],
  options: Readonly<Record<string, unknown>> = {},
  compiler = "typescript",
): TypeCheck {
  const compilerOptions = {
    target: "es2023",
    lib: ["es2023", "esnext.disposable"],
    types: [],
    module: "nodenext",
    moduleResolution: "nodenext",
    noEmit: true,
    strict: true,
    exactOptionalPropertyTypes: true,
    noImplicitOverride: true,
    erasableSyntaxOnly: true,
    skipLibCheck: true,
    ...options,
  };
  writeFileSync(join(directory, "tsconfig.json"), JSON.stringify({ compilerOptions, files }));
  try {
    return {
      ok: true,
      output: execFileSync(process.execPath, [join(repository, "node_modules", compiler, "bin/tsc"), "-p", "."], {
        cwd: directory,
        encoding: "utf8",
      }),
    };
  } catch (error) {
    return { ok: false, output: String((error as { stdout?: unknown }).stdout) };
  }
}

/** The compiler's messages about a file, or about those of a folder: one run can check many that are judged apart. */
export function errorsIn(output: string, path: string): string[] {
  return output.split(/\n(?=\S)/).filter((error) => error.startsWith(path));
}
