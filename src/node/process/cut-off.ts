/** The warning that counts the work which a process has cut off at its end. */
import type { Note } from "../../kernel/contract/kernel-effect.ts";

const names = {
  requests: ["open request", "open requests"],
  streams: ["WebSocket or event stream", "WebSockets or event streams"],
  unansweredCalls: ["call that may have run", "calls that may have run"],
  droppedCalls: ["call that did not run", "calls that did not run"],
  effects: ["running effect", "running effects"],
  hooks: ["unfinished `onMoved`", "unfinished `onMoved`"],
  timers: ["timer of the program", "timers of the program"],
  sockets: ["connection of the program", "connections of the program"],
  childProcesses: ["child process", "child processes"],
} as const;

export type CutOff = { readonly [Name in keyof typeof names]?: number | undefined };

export const afterMoveRemedy: string =
  "With `startNode`, end your streams, intervals and connections in `onMoved`, and raise `takeOverGraceMs` if work needs longer.";

/** Notes nothing if all counts are 0. */
export function noteCutOff(onNote: (note: Note) => void, counts: CutOff, remedy: string = afterMoveRemedy): void {
  const found = Object.entries(counts).filter(([, count]) => Boolean(count));
  if (found.length === 0) return;
  const list = found.map(([name, count]) => `${count} ${names[name as keyof CutOff][count === 1 ? 0 : 1]}`);
  onNote({ level: "warn", message: `this process has cut off ${list.join(", ")}`, fields: { remedy } });
}
