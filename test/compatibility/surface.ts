/**
 * What programs, scripts and monitoring can hold on to in the build beside this file, a line each: what the package exports, with the members
 * of its types; commands and their options; the fields of `--json`; metrics; error codes. A program that prints the list: the test compares it with
 * those of releases, which test/fixtures/make-release.mjs keeps. Its argument is the folder of a release.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import typescript from "typescript-javascript";
import { commands as allCommands } from "#maceken/cli/commands.js";
import { parseCommand } from "#maceken/cli/command/parse.js";
import { startNode } from "#maceken/index.js";
import everythingApp from "../fixtures/everything-app.ts";
import { unpackData } from "../fixtures/releases.ts";

const repository = fileURLToPath(new URL("../..", import.meta.url));

async function surface(): Promise<string[]> {
  const directory = mkdtempSync(join(tmpdir(), "maceken-surface-"));
  try {
    const release = process.argv[2]!;
    const data = unpackData(join(release, "data"), join(directory, "data"));
    const lines = [
      ...exported(),
      ...(await commands()),
      ...(await errorCodes()),
      ...(await fieldsAtRest(data, join(release, "archive"))),
      ...(await running(data)),
      ...(await fieldsOfExport(data)),
    ];
    return [...new Set(lines)].sort();
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** `maceken: startNode`, `maceken: NodeOptions.listen`. */
function exported(): string[] {
  const { exports } = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as {
    exports: Record<string, string | { types: string }>;
  };
  const entries = Object.entries(exports).flatMap(([name, target]) =>
    typeof target === "string" ? [] : [{ name: `maceken${name.slice(1)}`, file: join(repository, target.types) }],
  );
  const program = typescript.createProgram(
    entries.map(({ file }) => file),
    {
      module: typescript.ModuleKind.NodeNext,
      target: typescript.ScriptTarget.ESNext,
      allowImportingTsExtensions: true,
      noEmit: true,
      strict: true,
      skipLibCheck: true,
      types: ["node"],
      typeRoots: [join(repository, "node_modules/@types")],
    },
  );
  const checker = program.getTypeChecker();
  return entries.flatMap(({ name, file }) => {
    const module = checker.getSymbolAtLocation(program.getSourceFile(file)!);
    const symbols = module === undefined ? [] : checker.getExportsOfModule(module);
    return [
      name,
      ...symbols.flatMap((symbol) => [
        `${name}: ${symbol.name}`,
        ...membersOf(checker, symbol).map((member) => `${name}: ${symbol.name}.${member}`),
      ]),
    ];
  });
}

function membersOf(checker: typescript.TypeChecker, symbol: typescript.Symbol): string[] {
  const real = (symbol.flags & typescript.SymbolFlags.Alias) === 0 ? symbol : checker.getAliasedSymbol(symbol);
  if (
    (real.flags &
      (typescript.SymbolFlags.Interface | typescript.SymbolFlags.Class | typescript.SymbolFlags.TypeAlias)) ===
    0
  )
    return [];
  return checker.getPropertiesOfType(checker.getDeclaredTypeOfSymbol(real)).flatMap((member) => {
    const [declaration] = member.declarations ?? [];
    const isOurs = declaration?.getSourceFile().fileName.startsWith(join(repository, "dist")) === true;
    const isHidden =
      /^(?:__)?[@#]/.test(member.name) ||
      (declaration !== undefined &&
        (typescript.getCombinedModifierFlags(declaration) & typescript.ModifierFlags.NonPublicAccessibilityModifier) !==
          0);
    return isOurs && !isHidden ? [member.name] : [];
  });
}

/** `maceken run --peer`, `maceken run --accept any`, `maceken calls ls`. */
async function commands(): Promise<string[]> {
  const specs = await Promise.all(
    Object.entries(allCommands).map(async ([name, load]) => ({ ...(await load()).command, name })),
  );
  return specs.flatMap(({ name, arguments: given, options }) => [
    `maceken ${name}`,
    ...given.flatMap(({ choices = [] }) => choices.map((choice) => `maceken ${name} ${choice}`)),
    ...Object.entries(options).flatMap(([option, { choices = [] }]) => [
      `maceken ${name} --${option}`,
      ...choices.map((choice) => `maceken ${name} --${option} ${choice}`),
    ]),
  ]);
}

async function errorCodes(): Promise<string[]> {
  return JSON.parse(await said("explain", "--json")) as string[];
}

/** The fields of what the commands say as JSON, of a node that does not run. */
async function fieldsAtRest(data: string, archive: string): Promise<string[]> {
  const lines: [name: string, ...args: string[]][] = [
    ["status", data],
    ["inspect", data],
    ["verify", data],
    ["log", data],
    ["log", data, "--groups"],
    ["dead", "ls", data],
    ["calls", "ls", data],
    ["peers", "ls", data],
    ["explain", "MK_PARKED"],
    ["timers", "ls", data],
    ["effects", "ls", data],
    ["backlog", data],
    ["key", data],
    ["backup", data, `${data}-copy`],
    ["restore", "--dry-run", `${data}-copy`, `${data}-restored`],
    ["archive", archive],
    ["restore", "--dry-run", archive, `${data}-restored`],
    ["restore", `${data}-copy`, `${data}-restored`],
    ["purge", `${data}-restored`],
    ["upgrade", "--dry-run", data, join(repository, "test/fixtures/everything-app.ts")],
  ];
  const fields: string[] = [];
  for (const [name, ...args] of lines) {
    const words = args.filter((word) => !word.startsWith("/"));
    for (const field of fieldsOf(await said(name, ...args, "--json")))
      fields.push(`maceken ${[name, ...words, "--json"].join(" ")}: ${field}`);
  }
  return fields;
}

/** Metrics, what probes are told, and what commands say of a node that runs. */
async function running(data: string): Promise<string[]> {
  await using node = await startNode({
    app: everythingApp,
    name: "everything",
    data,
    http: "127.0.0.1:0",
    effectGraceMs: 0,
  });
  const url = `http://127.0.0.1:${node.address.http!.port}`;
  const metrics = await (await fetch(`${url}/metrics`)).text();
  const probes = await Promise.all(
    ["/livez", "/readyz"].map(async (path) => `GET ${path}: ${(await fetch(`${url}${path}`)).status}`),
  );
  const status = fieldsOf(await said("status", data, "--json"));
  const rows = `${data}-rows.csv`;
  writeFileSync(rows, "name\nann\n");
  const imported = fieldsOf(await said("import", rows, `${url}/everything/add`, "--json"));
  return [
    ...probes,
    ...imported.map((field) => `maceken import --json: ${field}`),
    ...status.map((field) => `maceken status --json, running: ${field}`),
    ...[...metrics.matchAll(/^# TYPE (\S+ \S+)$/gm)].map(([, metric]) => `metric ${metric}`),
  ];
}

/** This has to come last, because the command stops the tracking of writes in its process, and no node can run there afterwards. */
async function fieldsOfExport(data: string): Promise<string[]> {
  const fields = fieldsOf(await said("export", data, `${data}-tables`, "--json"));
  return fields.map((field) => `maceken export --json: ${field}`);
}

/** What a command prints. */
async function said(name: string, ...args: string[]): Promise<string> {
  const { command } = await allCommands[name]!();
  const { write } = process.stdout;
  let text = "";
  process.stdout.write = (some: string | Uint8Array, ...rest: unknown[]) => {
    text += String(some);
    (rest.at(-1) as (() => void) | undefined)?.();
    return true;
  };
  try {
    await command.run(parseCommand(command, args));
  } finally {
    process.stdout.write = write;
  }
  return text;
}

/** `peers[].name`, of one JSON text or of one a line. */
function fieldsOf(text: string): string[] {
  const fields = new Set<string>();
  const look = (value: unknown, path: string): void => {
    if (Array.isArray(value)) for (const each of value) look(each, `${path}[]`);
    else if (value !== null && typeof value === "object") {
      for (const [name, each] of Object.entries(value)) {
        // Within a value of the program's the names are its own.
        const field = path === "" ? name : `${path}.${name}`;
        fields.add(field);
        if (!["view", "input", "locals", "after", "before", "key"].includes(name)) look(each, field);
      }
    }
  };
  const texts = text.startsWith("{") && text.includes("}\n{") ? text.trim().split("\n") : [text];
  for (const each of texts) look(JSON.parse(each), "");
  return [...fields];
}

console.log((await surface()).join("\n"));
