/** One start of a node: loads the app's retired modules, runs the steps of node.ts, and cleans up after a failure. */
import { enterEmptyContext } from "../base/async-context.ts";
import { MaceKenError } from "../base/error.ts";
import { useInstancesOf } from "../heap/classes/module-instances.ts";
import { AppDefinition, notAnApp } from "../service/app.ts";
import type { MaceNode } from "./clients/mace-node.ts";
import { StartAgain } from "./handover/new-process.ts";
import { start } from "./node.ts";
import { checkedOptions } from "./running/checked-options.ts";
import { refuseUnusedServer } from "./running/hosting.ts";
import { withoutLineEnds } from "./running/line-ends.ts";
import type { GivenNodeOptions } from "./running/node-options.ts";
import type { RunningNode } from "./running/running-node.ts";
import { loadRetired } from "./running/retired-modules.ts";

/** Errors: MK_APP_INVALID. */
export function appOf(options: { readonly app: unknown }): AppDefinition {
  const app = options?.app;
  if (!(app instanceof AppDefinition)) throw notAnApp(app, "the app");
  return app;
}

/** `earlier` has the nodes of earlier starts in this process whose callers still wait. Errors: see startNode. */
export async function startOnce<S>(
  options: GivenNodeOptions<S>,
  earlier: readonly RunningNode[] = [],
): Promise<MaceNode<S>> {
  if (options.parts !== undefined) return (await import("./all-parts.ts")).startAllParts(options, earlier, startOnce);
  const app = appOf(options);
  const opened = new AsyncDisposableStack();
  opened.defer(useInstancesOf(app.servicesAt));
  try {
    await enterEmptyContext(() => loadRetired(app));
    const checked = checkedOptions(withoutLineEnds(options), app);
    if (checked.http.services !== undefined && checked.host === undefined) refuseUnusedServer(options.server);
    return await enterEmptyContext(() => start(checked, opened, earlier));
  } catch (error) {
    await enterEmptyContext(() => opened.disposeAsync());
    if (error instanceof StartAgain) return startOnce({ ...options, ...error.options }, earlier);
    const isRefused = error instanceof MaceKenError && error.code === "MK_ARCHIVE_OTHER_NODE";
    // The restore that the error asks for needs an empty directory.
    if (isRefused && options.data !== undefined)
      await (await import("./discovery/parts-directory.ts")).unclaimParts(options.data);
    throw error;
  }
}
