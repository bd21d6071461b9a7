/**
 * One node of `maceken dev`, in a process of its own: `maceken run`, which also describes the node to the parent process,
 * and stops when the parent process asks it to or has ended.
 */
import type { MaceNode } from "../../node/clients/mace-node.ts";
import { exitCodeOf } from "../command/exit-codes.ts";
import { demandFile, loadApp } from "../command/load-app.ts";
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
  const [how, ...args] = process.argv.slice(2);
  const { dashboards, onlyIfKeyed } = JSON.parse(how!) as { dashboards: object; onlyIfKeyed?: boolean };
  const given = parseCommand(command, args);
  const file = demandFile(given.arguments["APP"]!);
  const isWhole = onlyIfKeyed === true && (await loadApp(file)).perKey === undefined;
  const input = isWhole ? { ...given, numbers: { ...given.numbers, parts: 1 } } : given;
  // The parent of parts has no node, but what part 0 has said.
  const ready = (node: object): void => {
    isReady = true;
    if (process.connected) process.send!("calls" in node ? node : describeForDev(node as MaceNode<object>, file));
  };
  process.exitCode = await runNode(input, Promise.race([stopRequested(), stopOrdered]), ready, { dev: { dashboards } });
} catch (error) {
  printError(error, false);
  process.exitCode = exitCodeOf(error);
}
process.exit();
