/**
 * The rules of architecture.test.ts, each a function from files to what violates it, so that each can be tried on planted
 * violations too. Paths are relative to the repository, with `/`. Reads nothing itself.
 */
import { posix } from "node:path";
import { parseSync } from "oxc-parser";
import { strongComponents } from "#maceken/check/tables/strong-components.js";

export interface SourceFile {
  readonly path: string;
  readonly text: string;
}

export interface ImportedModule {
  readonly specifier: string;
  /** Gone when types are stripped. */
  readonly typeOnly: boolean;
}

export type Rule = (files: readonly SourceFile[]) => string[];

const heart = ["base", "codec", "heap", "async", "service", "turn", "lists", "keys", "executor"];
const heartUpTo = (room: string): readonly string[] => heart.slice(0, heart.indexOf(room));
const kernelAndBelow = [...heart, "protocol", "kernel"];
const driverAndBelow = [...kernelAndBelow, "log", "transport", "driver"];
const nodeAndBelow = [...driverAndBelow, "system", "compile", "observe", "database", "archive"];

/** Each room of src/ and the rooms it may import. `index` is src/index.ts. */
export const allowed: Readonly<Record<string, readonly string[]>> = {
  base: [],
  system: ["base"],
  codec: heartUpTo("codec"),
  heap: heartUpTo("heap"),
  async: heartUpTo("async"),
  service: heartUpTo("service"),
  turn: heartUpTo("turn"),
  lists: heartUpTo("lists"),
  keys: heartUpTo("keys"),
  executor: heartUpTo("executor"),
  compile: ["base", "system"],
  protocol: ["base", "codec"],
  kernel: [...heart, "protocol"],
  log: ["base", "system", "codec"],
  transport: ["base", "system", "codec"],
  driver: driverAndBelow.slice(0, -1),
  observe: [...kernelAndBelow, "log", "transport"],
  database: ["base", "system", "kernel", "log", "driver"],
  archive: ["base", "system", "codec", "kernel", "log"],
  node: nodeAndBelow,
  cluster: [...nodeAndBelow, "node"],
  sim: driverAndBelow,
  check: [...kernelAndBelow, "log", "transport", "compile", "observe", "node", "sim"],
  testing: [...nodeAndBelow, "node", "sim"],
  library: [],
  "better-auth": [],
  postgres: ["base", "codec", "service", "node", "library"],
  browser: ["codec", "service"],
  dashboard: ["base", "observe", "node"],
  cli: [...nodeAndBelow, "node", "cluster", "sim", "testing", "check", "library", "index"],
  index: ["base", "heap", "async", "service", "node"],
};

/** Packages beside Node's own modules, and the rooms that may import them. */
export const allowedPackages: Readonly<Record<string, readonly string[]>> = {
  // Only its types, as for pg and @opentelemetry/api: all are optional peer dependencies.
  "@aws-sdk/client-s3": ["archive"],
  "socks-proxy-agent": ["archive"],
  "@duckdb/node-api": ["cli"],
  "@exodus/bytes": ["cli", "node"],
  "@jridgewell/remapping": ["compile"],
  "@opentelemetry/api": ["node"],
  "@standard-schema/spec": ["service", "turn", "node", "check"],
  // An optional peer dependency, which only `maceken/better-auth` loads.
  "better-auth": ["better-auth"],
  croner: ["service", "turn"],
  // The public interface, by its name: the library is a program like any other.
  maceken: ["library", "better-auth"],
  "magic-string": ["compile"],
  papaparse: ["cli"],
  pg: ["database"],
  preact: ["dashboard"],
  "oxc-parser": ["compile"],
  "oxc-transform": ["compile"],
  "pure-rand": ["sim"],
  // An optional peer dependency, which only `maceken/react` loads.
  react: ["browser"],
  "sorted-btree": ["turn"],
  uplot: ["dashboard"],
};

/** Rooms that do no I/O, read no clock and draw no randomness. */
const pureRooms = new Set([...kernelAndBelow, "log", "driver"]);

export function roomOf(path: string): string {
  const [, room = ""] = path.split("/");
  return room === "index.ts" ? "index" : room;
}

/** The implementations of ports that live beside them end in -node.ts. */
export function isPure(path: string): boolean {
  return path.startsWith("src/") && pureRooms.has(roomOf(path)) && !path.endsWith("-node.ts");
}

interface Node {
  readonly type: string;
  readonly [key: string]: unknown;
}

function* nodesOf(file: SourceFile): Iterable<Node> {
  const { program, errors } = parseSync(file.path, file.text);
  if (errors.length > 0) throw new Error(`${file.path}: ${errors[0]!.message}`);
  const stack: unknown[] = [program];
  while (stack.length > 0) {
    const at = stack.pop();
    if (Array.isArray(at)) stack.push(...at);
    else if (typeof at === "object" && at !== null) {
      if (typeof (at as Node).type === "string") yield at as Node;
      stack.push(...Object.values(at));
    }
  }
}

/** Several rules ask the same of a file, and parsing takes long. */
function onceForEach<T>(look: (file: SourceFile) => T): (file: SourceFile) => T {
  const known = new WeakMap<SourceFile, T>();
  return (file) => {
    if (!known.has(file)) known.set(file, look(file));
    return known.get(file)!;
  };
}

/** Every import and export-from, dynamic ones and those of types included. */
export const importsOf = onceForEach((file): readonly ImportedModule[] => {
  const found: ImportedModule[] = [];
  for (const node of nodesOf(file)) {
    const source = node["source"] as { value?: unknown } | null | undefined;
    if (typeof source?.value !== "string") continue;
    const kind = (node["importKind"] ?? node["exportKind"]) as string | undefined;
    found.push({ specifier: source.value, typeOnly: node.type === "TSImportType" || kind === "type" });
  }
  return found;
});

/** The file that a relative specifier means. Tests name the built files as `#maceken/ROOM/FILE.js`. */
function resolved(file: SourceFile, specifier: string): string {
  if (specifier.startsWith("#maceken/")) return `src/${specifier.slice("#maceken/".length).replace(/\.js$/, ".ts")}`;
  return posix.join(posix.dirname(file.path), specifier);
}

export const importRule: Rule = (files) =>
  files.flatMap((file) => {
    const from = roomOf(file.path);
    const rooms = allowed[from];
    if (rooms === undefined) return [];
    return importsOf(file).flatMap(({ specifier }) => {
      if (specifier.startsWith(".")) {
        const to = roomOf(resolved(file, specifier));
        return to === from || rooms.includes(to)
          ? []
          : [`${file.path} imports ${specifier}: ${from} may not import ${to}`];
      }
      if (specifier.startsWith("node:timers") && file.path !== "src/base/timers-node.ts")
        return [`${file.path} imports ${specifier}: base/timers-node.ts has the timers that no test runner fakes`];
      if (specifier.startsWith("node:"))
        return isPure(file.path) ? [`${file.path} imports ${specifier}: ${from} is pure`] : [];
      const name = specifier
        .split("/")
        .slice(0, specifier.startsWith("@") ? 2 : 1)
        .join("/");
      if (name === "maceken" && specifier !== name)
        return [`${file.path} imports ${specifier}: that is not the public interface`];
      return allowedPackages[name]?.includes(from)
        ? []
        : [`${file.path} imports ${specifier}: not a package for ${from}`];
    });
  });

export const roomsRule: Rule = (files) => [
  ...new Set(
    files
      .filter((file) => allowed[roomOf(file.path)] === undefined)
      .map((file) => `src/${roomOf(file.path)} is not a room of ARCHITECTURE.md`),
  ),
];

/** The path below its room: `changes/barrier.ts`. */
const withinRoom = (path: string): string => path.split("/").slice(2).join("/");
/** `heap/changes`; undefined for a file that lies directly in its room. */
const folderOf = (path: string): string | undefined => /^src\/(.+\/.+)\//.exec(path)?.[1];

function importedPaths(file: SourceFile): string[] {
  return importsOf(file).flatMap(({ specifier }) => (specifier.startsWith(".") ? [resolved(file, specifier)] : []));
}

/** `folders`: those of all rooms, from the ground up. Files that lie directly in a room are above all its folders. */
export const folderRule =
  (folders: readonly string[]): Rule =>
  (files) => {
    const heightOf = (path: string): number =>
      folderOf(path) === undefined ? Infinity : folders.indexOf(folderOf(path)!);
    const found = new Set(files.flatMap(({ path }) => folderOf(path) ?? []));
    const unknown = [...found].filter((folder) => !folders.includes(folder));
    if (unknown.length > 0)
      return unknown.map((folder) => `src/${folder} is not a folder of docs/internals/folders.md`);
    return [
      ...folders.filter((folder) => !found.has(folder)).map((folder) => `there is no folder src/${folder}`),
      ...files.flatMap((file) =>
        importedPaths(file)
          .filter((path) => roomOf(path) === roomOf(file.path) && heightOf(path) > heightOf(file.path))
          .map((path) => `${file.path} imports ${path}, which is above it`),
      ),
    ];
  };

/** `doors`: by room, the names of the files that other rooms may import, without folder and ending; or "all". */
export const doorRule =
  (doors: Readonly<Record<string, readonly string[] | "all">>): Rule =>
  (files) => {
    const nameOf = (path: string): string => posix.basename(path).replace(/\.tsx?$/, "");
    const opened = new Map<string, string>();
    const found: string[] = [];
    for (const file of files)
      for (const path of importedPaths(file)) {
        const room = roomOf(path);
        const ofRoom = doors[room] ?? [];
        if (room === roomOf(file.path) || room === "index" || ofRoom === "all") continue;
        const door = `${room}/${nameOf(path)}`;
        if (!ofRoom.includes(nameOf(path)) || (opened.get(door) ?? path) !== path)
          found.push(`${file.path} imports ${withinRoom(path)}, which is no door of ${room}`);
        else opened.set(door, path);
      }
    for (const [room, names] of Object.entries(doors))
      for (const name of names === "all" ? [] : names)
        if (!opened.has(`${room}/${name}`)) found.push(`no other room uses the door ${name} of ${room}`);
    return found;
  };

export const testLibRule: Rule = (files) =>
  files
    .filter(({ path }) => path.startsWith("test/lib/"))
    .flatMap((file) =>
      importedPaths(file)
        .filter((path) => /^test\/(?!lib\/|fixtures\/)/.test(path))
        .map((path) => `${file.path} imports ${path}, which belongs to the tests of one subject`),
    );

/** Counts what a listing shows: files and folders. */
export const crowdRule =
  (most: number): Rule =>
  (files) => {
    const entries = new Map<string, Set<string>>();
    for (const file of files)
      for (let path = file.path; path.includes("/"); path = posix.dirname(path))
        entries.set(posix.dirname(path), (entries.get(posix.dirname(path)) ?? new Set()).add(path));
    return [...entries]
      .filter(([, { size }]) => size > most)
      .map(([folder, { size }]) => `${folder} shows ${size} names, more than ${most}`);
  };

/** No file reaches itself through imports that remain at run time. Types may name each other within a room, up to what the knot rule allows. */
export const cycleRule: Rule = (files) => {
  const edges = new Map(
    files.map((file) => [
      file.path,
      importsOf(file)
        .filter(({ specifier, typeOnly }) => !typeOnly && specifier.startsWith("."))
        .map(({ specifier }) => resolved(file, specifier)),
    ]),
  );
  const done = new Set<string>();
  const found: string[] = [];
  const visit = (path: string, trail: readonly string[]): void => {
    const start = trail.indexOf(path);
    if (start >= 0) {
      found.push(`${[...trail.slice(start), path].join(" -> ")} is a cycle`);
      return;
    }
    if (done.has(path)) return;
    for (const next of edges.get(path) ?? []) visit(next, [...trail, path]);
    done.add(path);
  };
  for (const path of edges.keys()) visit(path, []);
  return found;
};

/** Files that cannot be understood one by one: each names all the others, directly or by a detour, if only for a type. */
export const knotRule =
  (most: number): Rule =>
  (files) =>
    knotsOf(files)
      .filter((knot) => knot.length > most)
      .map((knot) => `${knot.length} files depend on each other, and ${most} may: ${knot.join(", ")}`);

/** Files that reach each other; those that only reach others are left out. */
function knotsOf(files: readonly SourceFile[]): string[][] {
  const numbers = new Map(files.map(({ path }, number) => [path, number]));
  const targets: number[] = [];
  const begins = files.map((file) => {
    const begin = targets.length;
    for (const { specifier } of importsOf(file)) {
      const target = specifier.startsWith(".") ? numbers.get(resolved(file, specifier)) : undefined;
      if (target !== undefined) targets.push(target);
    }
    return begin;
  });
  const graph = { begins: (file: number) => begins[file] ?? targets.length, target: (at: number) => targets[at]! };
  return [...strongComponents(graph, numbers.values(), () => true)]
    .filter((knot) => knot.length > 1)
    .map((knot) => knot.map((file) => files[file]!.path).sort());
}

/**
 * Names that files of several rooms export: whoever searches for one finds the other. The service library is left out: it imports nothing but
 * the public interface, and is imported by nothing.
 */
function sharedNames(files: readonly SourceFile[]): Map<string, readonly string[]> {
  const rooms = new Map<string, Set<string>>();
  for (const file of files) {
    const room = roomOf(file.path);
    if (room === "library") continue;
    for (const name of exportedNames(file)) rooms.set(name, (rooms.get(name) ?? new Set()).add(room));
  }
  return new Map([...rooms].filter(([, each]) => each.size > 1).map(([name, each]) => [name, [...each].sort()]));
}

export const sharedNameRule: Rule = (files) =>
  [...sharedNames(files)].map(
    ([name, rooms]) => `${name} is exported by ${rooms.join(" and ")}: give one of them another name`,
  );

/** What a file declares and exports. What it passes on from another file has its name from there. */
const exportedNames = onceForEach((file): readonly string[] => {
  const { program } = parseSync(file.path, file.text);
  return program.body.flatMap((node) => {
    if (node.type !== "ExportNamedDeclaration" || node.declaration === null) return [];
    const { declaration } = node as unknown as { declaration: Node };
    const ids = declaration.type === "VariableDeclaration" ? (declaration["declarations"] as Node[]) : [declaration];
    return ids.flatMap(({ id }) => {
      const { name } = id as { readonly name?: string };
      return name === undefined ? [] : [name];
    });
  });
});

/** What the compiler cannot refuse in the pure rooms: clocks and chance that belong to the language, and ways around its globals. */
export const purityRule: Rule = (files) =>
  files
    .filter((file) => isPure(file.path))
    .flatMap((file) => {
      const found: string[] = [];
      for (const node of nodesOf(file)) {
        const name = (value: unknown): unknown => (value as { name?: unknown } | undefined)?.name;
        if (node.type === "MemberExpression") {
          const member = `${String(name(node["object"]))}.${String(name(node["property"]))}`;
          if (["Date.now", "Math.random"].includes(member) || member.startsWith("globalThis."))
            found.push(`${file.path} uses ${member}`);
        }
        const makesDate =
          name(node["callee"]) === "Date" &&
          (node.type === "CallExpression" || (node["arguments"] as unknown[]).length === 0);
        if ((node.type === "NewExpression" || node.type === "CallExpression") && makesDate)
          found.push(`${file.path} reads the clock with Date`);
        if (node.type === "VariableDeclaration" && node["declare"] === true) {
          for (const { id } of node["declarations"] as {
            id: { name: string; typeAnnotation?: { typeAnnotation?: { operator?: string } } };
          }[]) {
            if (id.typeAnnotation?.typeAnnotation?.operator !== "unique")
              found.push(`${file.path} declares a global, ${id.name}`);
          }
        }
      }
      return found;
    });

const vagueNames = /(?:^|\/)(?:.*-)?(?:utils?|helpers|managers?|misc|common)(?:[/.]|$)|(?:^|\/)helper\./;

export const namesRule: Rule = (files) =>
  files.flatMap(({ path }) => {
    if (vagueNames.test(path)) return [`${path} is named after nothing it holds`];
    return path.split("/").every((part) => /^[a-z0-9]+(?:[-.][a-z0-9]+)*$/.test(part))
      ? []
      : [`${path} is not in kebab-case`];
  });

export const headerRule: Rule = (files) =>
  files
    .filter(({ text }) => !/^(?:#!.*\n)?\/\*\*[\s\S]*?\*\//.test(text))
    .map(({ path }) => `${path} has no header that says what it does`);

export const lengthRule =
  (most: number): Rule =>
  (files) =>
    files.flatMap(({ path, text }) => {
      const lines = text.split("\n").length - 1;
      return lines > most ? [`${path} has ${lines} lines, more than ${most}`] : [];
    });

// Put together here, so that this file does not find itself.
const markers = new RegExp(`\\b(?:${["TO" + "DO", "FIX" + "ME", "XX" + "X", "HA" + "CK"].join("|")})\\b`);
const partial = `(?:${["on" + "ly", "sk" + "ip"].join("|")})`;
const partialRuns = new RegExp(`\\.${partial}\\(|\\b${partial}: true\\b`);

const linesThat =
  (pattern: RegExp, why: string): Rule =>
  (files) =>
    files.flatMap(({ path, text }) =>
      text.split("\n").flatMap((line, i) => (pattern.test(line) ? [`${path}:${i + 1} ${why}: ${line.trim()}`] : [])),
    );

export const markerRule = linesThat(markers, "has a leftover marker");
export const wholeRunRule = linesThat(partialRuns, "leaves tests out");

/** For the service library: who upgrades it has calls under way in it, and could not say who goes on in a function that has changed (docs/internals/service-library.md). */
export const frameRule = linesThat(
  /\basync\s+(?:function\b|\w+\s*=>)|\basync\s*[\w$#*]*\s*[(<]/,
  "has an async function, whose calls could not outlive an upgrade",
);

const bannedWords = "actor|workflow|journal|crank";
const banned = new RegExp(`\\b(?:${bannedWords})s?\\b`, "i");
const capitalised = bannedWords.replace(/\b[a-z]/g, (first) => first.toUpperCase());
const bannedInside = new RegExp(`[a-z](?:${capitalised})|\\b(?:${bannedWords}|${capitalised})[A-Z]`);

/** One term, one meaning: these words of other systems are not used, but in quotation marks. */
export const wordRule: Rule = (files) =>
  files.flatMap(({ path, text }) =>
    text.split("\n").flatMap((line, i) => {
      const unquoted = line.replace(/"[^"]*"/g, '""');
      return banned.test(unquoted) || bannedInside.test(unquoted)
        ? [`${path}:${i + 1} uses a word that we do not use: ${line.trim()}`]
        : [];
    }),
  );

/** Files that no other file names: by import, or as a module to load by its path. `roots` are entries of the package. */
export const deadFileRule =
  (roots: readonly string[], others: readonly SourceFile[] = []): Rule =>
  (files) => {
    const named = new Set<string>(roots);
    for (const file of [...files, ...others]) {
      for (const { specifier } of importsOf(file))
        if (/^(?:\.|#maceken\/)/.test(specifier)) named.add(resolved(file, specifier));
      for (const [, literal = ""] of file.text.matchAll(/"(\.{1,2}\/[^"\n]+)\.js"/g))
        named.add(`${resolved(file, literal)}.ts`);
    }
    return files.filter(({ path }) => !named.has(path)).map(({ path }) => `${path} is imported by nothing`);
  };

/**
 * Other files get the state of a turn only as `Readonly`: they do not name its classes in another way, and the file of such a class does
 * not give it out as a result, a field or an alias.
 */
export const closedTurnRule: Rule = (files) =>
  files
    .filter(({ path, text }) => path.includes("/turn/current/") && text.includes('/field-rules.ts"'))
    .flatMap((own) =>
      [...own.text.matchAll(/^(?:export )?class (\w+)/gm)].flatMap(([, type]) => {
        const givenOut = new RegExp(`(?:\\): |type \\w+ = |^ {2}(?:readonly )?\\w+: )(?:readonly )?${type}\\b`, "m");
        const named = new RegExp(`(?<!Readonly<|new |\`)\\b${type}\\b`);
        const isOpenIn = (file: SourceFile): boolean =>
          file === own ? givenOut.test(file.text) : named.test(file.text.replaceAll(/^import [^;]*;/gm, ""));
        return files
          .filter((file) => file.text.includes(type!) && isOpenIn(file))
          .map(({ path }) => `${path}: the fields of ${type} can be assigned, because it is not Readonly`);
      }),
    );

/** The compiler asks for a rule for each public field of a turn's state, but cannot see private ones. Nor may `ActiveTurn` have an open field. */
export const turnFieldsRule: Rule = (files) =>
  files.flatMap(({ path, text }) => {
    if (!text.includes('/field-rules.ts"')) return [];
    return [...text.matchAll(/^(?:export )?class (\w+)[^]*?^\}/gm)].flatMap(([body, type]) => {
      const hidden = [...body.matchAll(/^ {2}(?:#|private |protected |readonly #(?=\w+ =))(\w+)(?:[?!]?:| =)/gm)];
      const open = type === "ActiveTurn" ? [...body.matchAll(/^ {2}(\w+)(?:[?!]?:| =)/gm)] : [];
      return [
        ...hidden.map(([, name]) => `${path}: the private field ${name} of ${type} has no rule for rollbacks`),
        ...open.map(([, name]) => `${path}: other files can assign the field ${name} of ${type}`),
      ];
    });
  });
