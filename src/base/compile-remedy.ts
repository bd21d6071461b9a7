/**
 * Says how to start this very program so that MaceKen compiles it. The advice depends on how the program was started,
 * because each runtime and test runner needs a different setup.
 */
const loader = Symbol.for("maceken.loader");

interface Surroundings {
  /** Set by compile/loader/loader.ts. */
  readonly [loader]?: boolean;
  readonly Bun?: unknown;
  readonly Deno?: unknown;
  readonly process?: {
    readonly argv?: readonly string[];
    readonly execArgv?: readonly string[];
    readonly env?: Readonly<Record<string, string | undefined>>;
    cwd?(): string;
  };
}

export const nextRemedy =
  'Wrap the configuration in next.config: `import { withMaceKen } from "maceken/next"`, `export default withMaceKen(config)`; then build or start as usual. Declare classes that are stored in .ts files, not in .tsx.';

/** Whether this is a server of Next.js. */
export function isInNext(globals: Surroundings = globalThis as Surroundings): boolean {
  const { env = {} } = globals.process ?? {};
  return (env["NEXT_RUNTIME"] ?? env["__NEXT_PRIVATE_STANDALONE_CONFIG"]) !== undefined;
}

export function compileRemedy(globals: Surroundings = globalThis as Surroundings): string {
  const { argv = [], execArgv = [], env = {} } = globals.process ?? {};
  const file = fileOf(argv[1], globals.process?.cwd?.());
  const start = `node --import maceken/register ${file}`;
  for (const runtime of ["Bun", "Deno"] as const)
    if (globals[runtime] !== undefined)
      return `${runtime} does not load MaceKen's compiler. Run a bundle that was made with the plugin from maceken/esbuild, or use Node: \`${start}\`.`;
  if (env["VITEST"] !== undefined)
    return 'Add the plugin to your Vitest configuration: `import { maceken } from "maceken/vite"`, `plugins: [maceken()]`.';
  if (env["JEST_WORKER_ID"] !== undefined)
    return 'Add the transformer to your Jest configuration: `transform: { "\\.[jt]sx?$": ["maceken/jest", { after: "ts-jest" }] }`.';
  if (isInNext(globals)) return nextRemedy;
  if (globals[loader] === true)
    return "The compiler was installed too late for this module, or a bundle contains maceken itself, or the class was made by `eval`. Let `--import maceken/register` come before all that loads the program's modules, and leave maceken out of bundles (`external`).";
  if (execArgv.some((each) => /(?:^|[\\/@=])tsx(?:$|[\\/])/.test(each)))
    return `Start it with both loaders: \`node --import tsx --import maceken/register ${file}\`.`;
  if (execArgv.includes("--test") || env["NODE_TEST_CONTEXT"] !== undefined)
    return "Start the tests with `node --import maceken/register --test`.";
  return `Start it with \`${start}\`, or an app alone with \`maceken run FILE\`.`;
}

function fileOf(path: string | undefined, folder: string | undefined): string {
  if (path === undefined) return "FILE";
  const short = folder !== undefined && path.startsWith(`${folder}/`) ? path.slice(folder.length + 1) : path;
  return /^[\w./@-]+$/.test(short) ? short : JSON.stringify(short);
}
