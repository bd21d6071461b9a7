/** Shortens a stack to the parts that a program's author can use. */
import { causedBy, nameAndMessageOf, stackOf } from "../../base/error.ts";
import { buildUrl, packageUrl } from "../../base/package-location-node.ts";

const ownBuild = buildUrl.href;
/** In a clone of the repository, source maps point into this folder. */
const ownSources = packageUrl("src/").pathname;

/**
 * The program's own frames of a stack, and of the causes below it. Without the message, and without MaceKen's frames above
 * and below them. If all frames are MaceKen's, it returns `otherwise`: by default all of them.
 */
export function programFrames(stack: string, otherwise?: ""): string {
  const pieces: string[][] = [[]];
  const heads = [""];
  for (const line of stack.split("\n")) {
    if (line.trimStart().startsWith("at ")) pieces.at(-1)!.push(`    ${line.trim()}`);
    else if (line.startsWith(causedBy)) {
      heads.push(`${line}\n`);
      pieces.push([]);
    }
  }
  const found = pieces.flatMap((frames, i) => {
    const theirs = withoutOurs(frames);
    return theirs.length === 0 ? [] : [`${heads[i]}${theirs.join("\n")}`];
  });
  return found.length > 0 ? found.join("\n") : (otherwise ?? pieces[0]!.join("\n"));
}

/** Drops the frames inside Node, unless there are no others. They are most of the stack of a failed `fetch`. */
export function withoutNodeFrames(frames: string): string {
  const lines = frames.split("\n").filter((line) => !/^ {4}at (.*[ (])?node:/.test(line));
  return lines.some((line) => line.startsWith("    at ")) ? lines.join("\n") : frames;
}

function withoutOurs(frames: readonly string[]): readonly string[] {
  const isOurs = (line: string): boolean => line.includes(ownBuild) || line.includes(ownSources);
  const first = frames.findIndex((line) => !isOurs(line));
  if (first < 0) return [];
  const theirs = frames.slice(first);
  const end = theirs.findIndex(isOurs);
  return end > 0 ? theirs.slice(0, end) : theirs;
}

/**
 * Formats the value that a function of the program threw: its message, then the program's own frames. `defined` is the stack at
 * the function's definition, which is shown if the value has no frame in the program. Returns undefined if no line is known.
 */
export function programStack(thrown: unknown, defined = ""): string | undefined {
  const frames = programFrames(stackOf(thrown) ?? "", "");
  const location = isOfEngine(frames) ? programFrames(defined, "").split("\n", 1)[0]! : "";
  const known = [frames, location].filter((piece) => piece !== "");
  return known.length === 0 ? undefined : [nameAndMessageOf(thrown), ...known].join("\n");
}

/** Whether all frames are inside Node or the engine, as they are when `fetch` finds no server. */
function isOfEngine(frames: string): boolean {
  return frames.split("\n").every((frame) => !/^ {4}at /.test(frame) || /\bnode:|<anonymous>/.test(frame));
}
