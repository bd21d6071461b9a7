/**
 * Keeps preloaded modules (`--require`, `--import`, `--loader`) out of a new thread, where they would run a second time and, for
 * example, fail to bind their port. An empty `execArgv` is not enough, because a thread also reads NODE_OPTIONS.
 */

/** An option with its value, if that is a word of its own. */
type NodeOption = readonly string[];

const loadsModule = /^(?:-r|--(?:require|import|(?:experimental[-_])?loader))(?:=|$)/;
const hasValue = /^(?:-[rC]|--(?:require|import|(?:experimental[-_])?loader|conditions))$/;
/** The files of Plug'n'Play. Without them, a thread finds no package, and cannot even read its own file. */
const isResolver = /(?:^|[\\/=])\.pnp\.(?:c?js|loader\.mjs)$/;
const changesResolution =
  /^(?:-C|--(?:no-)?(?:conditions|preserve-symlinks|addons|warnings|experimental-(?:\w+-modules?|\w+-types|import-meta-resolve)))/;

/**
 * Calls `start`, which must create a thread with this `execArgv` and the default `env`. NODE_OPTIONS is changed during the call,
 * because Node refuses an explicit `env` that has options for the whole process, such as `--use-openssl-ca`.
 */
export function withoutPreloads<T>(start: (execArgv: string[]) => T): T {
  const inherited = allOptions().filter(isForResolution);
  const options = optionsOfEnvironment();
  const others = options.filter(([name]) => !loadsModule.test(name!));
  if (others.length === options.length) return start(inherited.flat());
  const before = process.env["NODE_OPTIONS"];
  const quoted = others.flat().map((word) => `"${word.replace(/["\\]/g, "\\$&")}"`);
  process.env["NODE_OPTIONS"] = quoted.join(" ");
  try {
    return start(inherited.flat());
  } finally {
    process.env["NODE_OPTIONS"] = before;
  }
}

function isForResolution(option: NodeOption): boolean {
  return loadsModule.test(option[0]!) ? !isPreload(option) : changesResolution.test(option[0]!);
}

function isPreload(option: NodeOption): boolean {
  return !isResolver.test(option.at(-1)!);
}

function allOptions(): NodeOption[] {
  return [...optionsOfEnvironment(), ...withValues(process.execArgv)];
}

/** Like Node, this splits at spaces outside of double quotes, and knows backslashes only inside them. */
function optionsOfEnvironment(): NodeOption[] {
  const words = process.env["NODE_OPTIONS"]?.match(/(?:"(?:\\.|[^"\\])*"|[^ "])+/gs) ?? [];
  const unquoted = (word: string): string =>
    word.replace(/"((?:\\.|[^"\\])*)"/gs, (_, text: string) => text.replace(/\\(.)/gs, "$1"));
  return withValues(words.map(unquoted));
}

function withValues(words: readonly string[]): NodeOption[] {
  const options: NodeOption[] = [];
  for (let at = 0; at < words.length; at += options.at(-1)!.length)
    options.push(words.slice(at, at + (hasValue.test(words[at]!) ? 2 : 1)));
  return options;
}
