/**
 * Goal: whoever adds a hook or an option decides how a search covers it, and writes the code that records its gap.
 * Method: `npm run types` compiles this file, which never runs, and demands a row for each.
 */
import type { Coverage } from "#maceken/check/verdict/gaps.js";
import type { AppOptions } from "#maceken/service/app.js";
import type { EffectOptions } from "#maceken/service/effect.js";
import type { MessageEntry, ServiceClass } from "#maceken/service/messages.js";
import type { HookName } from "#maceken/service/service-class.js";
import type { Timer } from "#maceken/service/turn-context.js";
import type { WorldOptions } from "#maceken/sim/world/world-definition.js";

export const otherCoverage: {
  readonly timer: Record<keyof Timer, Coverage>;
  readonly hook: Record<HookName, Coverage>;
  readonly service: Record<Exclude<keyof ServiceClass, "name" | "prototype">, Coverage>;
  readonly message: Record<keyof MessageEntry, Coverage>;
  readonly effect: Record<keyof EffectOptions, Coverage>;
  readonly app: Record<keyof AppOptions, Coverage>;
  readonly world: Record<keyof WorldOptions, Coverage>;
} = {
  timer: { cancel: "explored", dueAt: "clock" },
  hook: { born: "explored", restarted: "sometimes restart", upgraded: "sometimes sleeping" },
  service: { messages: "explored", aspects: "explored", exclusive: "explored" },
  message: {
    args: "explored",
    answer: "unseen",
    guard: "explored",
    otherwise: "explored",
    from: "explored",
    failure: "explored",
    readOnly: "explored",
    creates: "explored",
  },
  effect: {
    tries: "sometimes effect",
    timeoutMs: "sometimes effect",
    retryDelayMs: "unseen",
    maxRetryDelayMs: "unseen",
    concurrency: "explored",
    perKey: "explored",
    rate: "unseen",
    markStarts: "unseen",
  },
  app: {
    version: "unseen",
    removed: "unseen",
    renamedParameters: "explored",
    missingMethods: "unseen",
    retired: "unseen",
    failure: "explored",
    defaults: "unseen",
    parts: "explored",
    mayDiffer: "unseen",
  },
  world: {
    nodes: "sometimes absent",
    clients: "sometimes circles",
    properties: "sometimes quiet",
    effects: "sometimes effect",
    constraint: "sometimes constraint",
    symmetric: "sometimes symmetry",
    mayWaitForever: "explored",
  },
};
