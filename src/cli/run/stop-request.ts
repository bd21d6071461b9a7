/**
 * Notices when a node in the foreground should stop: on SIGTERM or SIGINT, when its terminal closes, and when npm ends.
 * npm starts commands through a shell and does not pass signals on to them. Stops nothing itself.
 */
import { constants } from "node:os";
import { hasLostParent } from "../../system/processes.ts";

const npmPollMs = 100;

let hurry: (() => void) | undefined;
let isSecondSignalExpected = false;

/** Call it when the parent has ended the wait because of a second signal, which may still be on its way to this process. */
export function expectSecondSignal(): void {
  isSecondSignalExpected = true;
}

/** Until `wait` has resolved, the second signal calls `endWait` instead of ending the process, so that the stop stays clean. */
export async function hurriedBySignal(wait: Promise<unknown>, endWait: () => void): Promise<void> {
  hurry = endWait;
  await wait;
  hurry = undefined;
}

/** Resolves once, with the reason if the operator may not know it. A second SIGTERM or SIGINT ends the process. */
export function stopRequested(): Promise<string | undefined> {
  return new Promise((resolve) => {
    let count = 0;
    for (const signal of ["SIGTERM", "SIGINT"] as const) {
      process.on(signal, () => {
        count++;
        if (count === 2 && (hurry !== undefined || isSecondSignalExpected)) return hurry?.();
        if (count > 1) process.exit(128 + constants.signals[signal]);
        resolve(undefined);
      });
    }
    // A terminal that closes may send SIGHUP twice, so the second one must not end the process.
    process.on("SIGHUP", () => resolve(undefined));
    if (isChildOfNpm(process.env))
      whenOrphaned(() => resolve("npm, which started this node, has ended: the node stops, too"));
  });
}

/**
 * Whether npm waits for this command: `npx maceken run …`, or a script in package.json that begins with it. A command
 * that a script starts in the background is meant to continue after npm has ended.
 */
export function isChildOfNpm({ npm_lifecycle_script: script = "" }: NodeJS.ProcessEnv): boolean {
  const isThis = /^\s*(?:\w+=\S*\s+)*(?:npx\s+)?["']?maceken["']?(?:\s|$)/.test(script);
  const leavesInBackground = /(?:^|[^&>])&(?:[^&>]|$)/.test(script);
  return isThis && !leavesInBackground;
}

function whenOrphaned(then: () => void): void {
  const parent = process.ppid;
  const timer = setInterval(() => {
    if (!hasLostParent(parent)) return;
    clearInterval(timer);
    then();
  }, npmPollMs);
  timer.unref();
}
