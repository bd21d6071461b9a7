/**
 * Divides the rate of an effect among the parts of a node, without any messages between them. Each part gets an equal share of the
 * starts. If there are fewer starts than parts, part 0 grants them (granted-rates.ts), and parts that get no grants take turns by
 * the wall clock (time-division multiplexing).
 */
import type { NodePart } from "../../base/part.ts";
import { span } from "../../base/span.ts";
import type { Rate } from "../../service/effect.ts";
import type { Note } from "../contract/kernel-effect.ts";

/** A busy process would miss most slices that are shorter. */
const minSliceMs = 20;

/** For a rate that is not granted. */
export function shareOfRate({ count, perMs }: Rate, part: NodePart | undefined): Rate {
  if (part === undefined) return { count, perMs };
  return { count: Math.floor(count / part.count) + (part.index < count % part.count ? 1 : 0), perMs };
}

/** A part may start a try for `lengthMs`, from `offsetMs` after each multiple of `cycleMs` on. */
export interface TimeSlices {
  readonly cycleMs: number;
  readonly offsetMs: number;
  readonly lengthMs: number;
}

/**
 * A whole period lies between the end of a slice and the beginning of the one that comes `count` slices later, so the length of the
 * slices costs about a tenth of the rate. Parts of other releases compute the same slices, so they must not change.
 */
export function slicesOf({ count, perMs }: Rate, part: NodePart): TimeSlices {
  const lengthMs = Math.ceil(Math.min(perMs, Math.max(perMs / 10, minSliceMs)));
  const apartMs = Math.ceil((perMs + lengthMs) / count);
  return { cycleMs: apartMs * part.count, offsetMs: apartMs * part.index, lengthMs };
}

/** How long it is until the next slice begins; 0 within a slice. */
export function untilSliceMs({ cycleMs, offsetMs, lengthMs }: TimeSlices, wallMs: number): number {
  const sinceMs = (wallMs + cycleMs - offsetMs) % cycleMs;
  return sinceMs < lengthMs ? 0 : cycleMs - sinceMs;
}

/** How long ago the last slice has ended; 0 within a slice. */
export function sinceSliceMs(slices: TimeSlices, wallMs: number): number {
  const untilMs = untilSliceMs(slices, wallMs);
  return untilMs === 0 ? 0 : slices.cycleMs - slices.lengthMs - untilMs;
}

/** For calls that all come from one part, so that the shares of the others are unused. */
export function unusedSharesNote(effect: string, rate: Rate, part: NodePart, isOfService: boolean): Note {
  const format = ({ count, perMs }: Rate): string => `${count} in ${span(perMs)}`;
  const caller = isOfService ? "a named service" : "a single owner";
  return {
    level: "warn",
    message: `effect ${effect} has a \`rate\` of ${format(rate)}, but ${caller} gets only ${format(shareOfRate(rate, part))}, which is the share of one of the ${part.count} parts`,
    fields: {
      effect,
      remedy: `If no other part uses the effect, multiply its \`count\` by ${part.count}. Otherwise let the keys of many owners request it.`,
    },
    ...(isOfService && { mistake: `rate of ${effect}` }),
  };
}
