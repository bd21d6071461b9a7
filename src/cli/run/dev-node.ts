/**
 * One node of `maceken dev`, in a process of its own: `maceken run`, which also describes the node to the parent process,
 * and stops when the parent process asks it to or has ended.
 */
import type { DevAccess } from "../../node/http/admin-access.ts";
import { exitCodeOf } from "../command/exit-codes.ts";
import { requireFile } from "../../node/running/load-default.ts";
import { loadApp } from "../command/load-app.ts";
import { printError } from "../command/output.ts";
import { parseCommand } from "../command/parse.ts";
import { describeForDev } from "./dev-description.ts";
import { command, type ReadyForDev, runCommand, runCommandOf } from "./run.ts";
import { stopRequested } from "./stop-request.ts";

let isReady = false;

/** Resolves when the parent process orders a stop, which it does with any message. */
const stopOrdered = new Promise<undefined>((resolve) => {
  const stop = (): void => {
    // Exit at once, because a start may take long or never end. No data are lost.
    if (!isReady) process.exit();
    resolve(undefined);
  };
  process.once("message", stop);
  process.once("disconnect", stop);
  if (!process.connected) stop();
});

try {
  const [how, ...args] = process.argv.slice(2);
  const { dashboards, onlyIfKeyed } = JSON.parse(how!) as DevAccess & { onlyIfKeyed?: boolean };
  const given = runCommandOf(parseCommand(command, args));
  const file = requireFile(given.file);
  const isWhole = onlyIfKeyed === true && !(await loadApp(file)).hasKeys;
  const ofDev = { ...given, parts: isWhole ? 1 : given.parts, options: { ...given.options, dev: { dashboards } } };
  const onReady = (ready: ReadyForDev): void => {
    isReady = true;
    if (process.connected) process.send!("node" in ready ? describeForDev(ready.node, file) : ready.description);
  };
  process.exitCode = await runCommand(ofDev, Promise.race([stopRequested(), stopOrdered]), onReady);
} catch (error) {
  printError(error, false);
  process.exitCode = exitCodeOf(error);
}
process.exit();
