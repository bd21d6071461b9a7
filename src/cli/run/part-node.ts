/**
 * A child of `maceken run --parts` or `--spare` (cluster/parent.ts): runs one part (shard) of a node, tries a new
 * version of the app on a copy of the data, or waits as a spare, ready to replace a process that dies. The parent says
 * which in an *order*.
 */
import { existsSync } from "node:fs";
import { MaceKenError } from "../../base/error.ts";
import { ParentLink, takeOrder, sendToParent, whenParentEnds } from "../../cluster/parts/parent-link.ts";
import {
  refusalOfError,
  type RunOrder,
  type SpareOrder,
  type ToChild,
  type TrialOrder,
} from "../../cluster/parts/part-messages.ts";
import { readManifest } from "../../log/disk/data-directory.ts";
import { NodeDisk } from "../../log/disk/disk-node.ts";
import { nodeInternals } from "../../node/node.ts";
import { loadRetired } from "../../node/running/retired-modules.ts";
import { ownProcess, Watchdog } from "../../node/watching/watchdog.ts";
import { notesToStderr } from "../../observe/format/notes.ts";
import { exitCode, exitCodeOf } from "../command/exit-codes.ts";
import { requireFile, loadApp } from "../command/load-app.ts";
import { printError } from "../command/output.ts";
import { runNode } from "./run-node.ts";
import { stopRequested } from "./stop-request.ts";
import { warmUp } from "./warm-up.ts";

async function runPart(order: RunOrder): Promise<number> {
  const { file, json, options, index, count } = order;
  const parent = new ParentLink(order);
  void stopRequested().then(() => sendToParent({ say: "signalled" }));
  const isDescribed = options.dev !== undefined && index === 0;
  const describe = isDescribed ? (await import("./dev-description.ts")).describeForDev : undefined;
  const code = await runNode(order, {
    stopping: parent.stopping,
    inPart: {
      ...(count > 1 && { part: `${index}/${count}` as const }),
      gate: parent.gate,
      onStandby: (standby) => parent.follow(standby),
    },
    keptSources: await parent.keptSources,
    onNote: notesToStderr(json, count > 1 ? index : undefined),
    onLoaded: (app) => parent.loadedApp(app.version),
    onReady(node) {
      const { key, turn, address } = node;
      const { isNew } = nodeInternals(node);
      parent.ready({ key, turn, isNew, address, description: describe?.(node, requireFile(file)) });
    },
    // The node goes on until all parts are drained.
    onDrained: (hasJobs) => new Promise(() => void sendToParent({ say: "drained", hasJobs })),
    onTakenOver: () => void sendToParent({ say: "moved", forwards: false }),
  });
  await parent.settled();
  return code;
}

async function tryOnCopy({ file, options, directory }: TrialOrder): Promise<number> {
  whenParentEnds(() => process.exit());
  // The parent gets the signal too, and ends this process.
  void stopRequested();
  const { tryUpgrade } = await import("../upgrade/try-upgrade.ts");
  const app = await loadApp(file);
  await loadRetired(app);
  const hasData = directory !== undefined && existsSync(directory) && readManifest(new NodeDisk(), directory)?.born;
  const trial = hasData
    ? tryUpgrade(directory, app, {
        takesBack: options.takeBackFrom ?? options.takeBack === true,
        repeatUpgrade: options.repeatUpgrade,
      })
    : undefined;
  if (trial?.error) throw trial.error;
  await sendToParent({ say: "tried", version: app.version, fromVersion: trial?.fromVersion });
  return exitCode.ok;
}

/** Loads all code, and resolves when the parent has a part for this process. */
async function waitAsSpare({ file, json, options }: SpareOrder): Promise<RunOrder> {
  // The parent gets the signal too, and ends this process.
  const ignore = (): void => {};
  const signals = ["SIGTERM", "SIGINT", "SIGHUP"] as const;
  for (const signal of signals) process.on(signal, ignore);
  const ordered = new Promise<ToChild | undefined>((resolve) => {
    process.once("message", resolve);
    whenParentEnds(() => resolve(undefined));
  });
  // Warm up before the app is loaded: once the loader's hooks are installed, each import takes longer.
  await warmUp();
  // Start the watchdog's thread, which all nodes of the process share, now. Otherwise the first turn would have to.
  ownProcess(json);
  if (options.maxTurnMs !== 0) new Watchdog(0).start();
  const loaded = loadApp(file).then(() => sendToParent({ say: "waiting" }));
  const message = await Promise.race([ordered, loaded.then(() => ordered)]);
  if (message?.say !== "run") process.exit();
  for (const signal of signals) process.off(signal, ignore);
  return message.order;
}

let json = false;
try {
  const given = takeOrder();
  json = given.json;
  const order = given.do === "wait" ? await waitAsSpare(given) : given;
  process.exitCode = await (order.do === "run" ? runPart(order) : tryOnCopy(order));
} catch (error) {
  if (error instanceof MaceKenError) await sendToParent({ say: "refused", error: refusalOfError(error) });
  else printError(error, json);
  process.exitCode = exitCodeOf(error);
}
process.exit();
