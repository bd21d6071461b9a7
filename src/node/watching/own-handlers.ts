/** The advice for turns of the node's own handlers, such as `#keys.rebuild`. Users can neither read nor split their code. */
import { upkeepService } from "../../base/service-key.ts";

const ownWork = "This is the node's own work.";

/** The first pattern that matches a handler's name applies. The watchdog's thread gets a copy. */
export const slowOwnHandlers: readonly (readonly [pattern: RegExp, advice: string])[] = [
  [
    new RegExp(`^${upkeepService}\\.(?:rebuild|compare)`),
    `${ownWork} It rebuilds lists. Large keys, a slow function of a list, a slow \`upgraded\`, or a busy machine slow it down.`,
  ],
  [
    new RegExp(`^${upkeepService}\\.(?:upgrade|wake)|\\.waking$`),
    `${ownWork} It loads sleeping keys. Large keys, a slow \`upgraded\` or \`restarted\`, or a busy machine slow it down.`,
  ],
  [new RegExp(`^${upkeepService}\\.`), `${ownWork} Large keys or a busy machine slow it down.`],
];

/** Undefined for a handler of the program. */
export function adviceIfSlow(handler: string): string | undefined {
  return slowOwnHandlers.find(([pattern]) => pattern.test(handler))?.[1];
}

/** Undefined for a handler of the program. */
export function adviceIfFailing(handler: string): string | undefined {
  if (!handler.startsWith(`${upkeepService}.`)) return undefined;
  return `${ownWork} Its changes were undone. Repair what the error names; the node's notes have the details.`;
}
