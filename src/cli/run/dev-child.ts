/** Starts and ends the processes in which `maceken dev` runs a node. When that happens is decided in dev-process.ts. */
import { fork } from "node:child_process";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import type { Ready } from "./dev-description.ts";

/** A node that is busy for longer is killed, which loses nothing. */
const mostStopMs = 3_000;
/** A program that the node has started may keep its output open for ever. */
const mostOutputMs = 500;

export interface DevChildEvents {
  line(text: string): void;
  ready(ready: Ready): void;
  /** Called once, after the last line. */
  ended(code: number | null, signal: NodeJS.Signals | null): void;
}

export interface DevChild {
  /** Lets the node finish what it is doing. */
  stop(): void;
  kill(): void;
}

/** `args`: what dev-node.ts needs to know, as JSON, then those of `maceken run`. */
export function startDevChild(args: readonly string[], events: DevChildEvents): DevChild {
  const child = fork(fileURLToPath(new URL("./dev-node.js", import.meta.url)), args, {
    stdio: ["ignore", "pipe", "pipe", "ipc"],
  });
  let timer: NodeJS.Timeout | undefined;
  for (const stream of [child.stdout!, child.stderr!])
    createInterface({ input: stream }).on("line", (line) => events.line(line));
  child.on("message", (message) => events.ready(message as Ready));
  child.once("exit", (code, signal) => {
    clearTimeout(timer);
    let isOver = false;
    const end = (): void => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      events.ended(code, signal);
    };
    timer = setTimeout(end, mostOutputMs);
    child.once("close", end);
  });
  return {
    stop() {
      timer = setTimeout(() => child.kill("SIGKILL"), mostStopMs);
      // The process may end in this moment.
      if (child.connected) child.send("stop", () => {});
    },
    kill: () => void child.kill("SIGKILL"),
  };
}
