/** Processes that are killed when their test ends. */
import type { SpawnOptions } from "node:child_process";
import { after } from "node:test";
import { spawnPiped, Started } from "./started.ts";

/** They end with the test that has made this object, or after all tests if the top level of a file has made it. */
export class Processes {
  readonly #running = new Set<Started>();

  constructor() {
    after(() => {
      for (const { child } of this.#running) child.kill("SIGKILL");
    });
  }

  start(command: readonly string[], options?: SpawnOptions): Started {
    const started = new Started(spawnPiped(command, options));
    this.#running.add(started);
    started.child.on("exit", () => this.#running.delete(started));
    return started;
  }
}

/** Runs Node with these arguments, at most until the test ends. */
export function startProgram(args: readonly string[], options?: SpawnOptions): Started {
  return new Processes().start([process.execPath, ...args], options);
}

/** Runs the text of a module in the same way. */
export function startScript(text: string, ...args: string[]): Started {
  return startProgram(["--input-type=module", "--eval", text, ...args]);
}
