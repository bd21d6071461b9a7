/**
 * Finds the classes of an app's services without its node. An app only has functions that make services, and these need a turn.
 * So a kernel in memory calls them, and its first turn is ended before any `born()` runs. Nothing is stored or sent.
 */
import { MaceKenError } from "../../base/error.ts";
import { noPeers } from "../../kernel/contract/kernel-options.ts";
import { Kernel } from "../../kernel/kernel.ts";
import { AppDefinition } from "../../service/app.ts";
import type { ServiceClass } from "../../service/messages.ts";
import { classOfService } from "../../service/service-class.ts";
import { newIncarnation } from "../process/random-name.ts";

/** By the names of the services. Kinds are not here: the app has their classes. */
export type ServiceClasses = ReadonlyMap<string, ServiceClass>;

export function classesOf(services: Iterable<readonly [string, object]>): ServiceClasses {
  return new Map(Array.from(services, ([name, service]) => [name, classOfService(service)]));
}

/** Errors: those of a start. */
export function classesOfApp(app: AppDefinition, name: string): ServiceClasses {
  const { factories, version, effects, kinds } = app;
  const all = new Map(factories);
  let classes: ServiceClasses | undefined;
  // No service can have this name.
  all.set("", (made) => {
    classes = classesOf(Object.entries(made));
    throw new MaceKenError("MK_START_FAILED", "all services are known");
  });
  const trial = new AppDefinition({ version, failure: app.failure, kinds }, all, effects);
  const kernel = new Kernel({
    name,
    app: trial,
    peering: noPeers,
    random: Math.random,
    newIncarnation,
    durable: false,
  });
  try {
    kernel.birth({ monotonicMs: performance.now(), wallMs: Date.now() });
  } catch (error) {
    if (classes === undefined) throw error;
  }
  return classes!;
}
