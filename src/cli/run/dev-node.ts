/**
 * One node of `maceken dev`, in a process of its own: `maceken run`, which also describes the node to the parent process,
 * and stops when the parent process asks it to or has ended.
 */
import type { MaceNode } from "../../node/clients/mace-node.ts";
import { exitCodeOf } from "../command/exit-codes.ts";
import { demandFile } from "../command/load-app.ts";
import { printError } from "../command/output.ts";
import { parseCommand } from "../command/parse.ts";
import { describeForDev } from "./dev-description.ts";
import { command, runNode } from "./run.ts";
import { stopRequested } from "./stop-request.ts";

let isReady = false;

/** Any message from the parent process means that. */
const stopOrdered = new Promise<undefined>((resolve) => {
  const stop = (): void => {
    // A start may take long, or never end. Nothing is lost.
    if (!isReady) process.exit();
    resolve(undefined);
  };
  process.once("message", stop);
  process.once("disconnect", stop);
  if (!process.connected) stop();
});

try {
  const [dashboards, ...args] = process.argv.slice(2);
  const input = parseCommand(command, args);
  const file = demandFile(input.arguments["APP"]!);
  const ready = (node: object): void => {
    isReady = true;
    if (process.connected) process.send!(describeForDev(node as MaceNode<object>, file));
  };
  const dev = { dashboards: JSON.parse(dashboards!) as object };
  process.exitCode = await runNode(input, Promise.race([stopRequested(), stopOrdered]), ready, { dev });
} catch (error) {
  printError(error, false);
  process.exitCode = exitCodeOf(error);
}
process.exit();
