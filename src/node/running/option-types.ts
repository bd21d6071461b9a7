/** The names of a node's options, and the types of those that were added after the first release (service/foreign-options.ts). */
import { isTemporalDuration } from "../../base/duration.ts";
import {
  aNumber,
  aNumberOrDigits,
  aString,
  type OptionType,
  type OptionTypes,
  screenOptions,
} from "../../service/foreign-options.ts";
import type { GivenNodeOptions } from "./node-options.ts";

const isScalar = (value: unknown): boolean => typeof value === "string" || typeof value === "number";

/** A URL is meant for the option, and is refused: to ignore it would leave the data without their copy. */
const aLocation: OptionType = ["a string", (value) => typeof value === "string" || value instanceof URL];
/** A number is a port without its host, or a part without their count, and is refused. */
const aText: OptionType = ["a string", isScalar];
const aSize: OptionType = ["a size", isScalar];
const aDuration: OptionType = ["a length of time", (value) => isScalar(value) || isTemporalDuration(value)];
const aCallback: OptionType = ["a function", (value) => !value || typeof value === "function"];

const nodeOptionTypes: OptionTypes<GivenNodeOptions<unknown>> = {
  ...{ app: null, name: null, data: null, listen: null, http: null, peers: null, accept: null, audit: null },
  ...{ insecurePlaintext: null, durable: null, outboxQuotaBytes: null, maxMessageBytes: null },
  ...{ maxTurnMs: null, slowTurnMs: null, drainFrames: null, onNote: null, onFatal: null },
  // These were added later, but no value of theirs has ever prevented a start by itself.
  ...{ takeOver: null, takeBack: null, standbyReads: null, followEdits: null },
  ...{ signal: null, server: null, adminToken: null, supportToken: null },
  log: aLocation,
  archive: aLocation,
  admin: aText,
  part: aText,
  parts: aNumber,
  // Digits are refused: to ignore them would let `takeBack` undo any version.
  takeBackFrom: aNumberOrDigits,
  repeatUpgrade: ["a string", (value) => typeof value === "string"],
  keepArchive: aDuration,
  startEmpty: aString,
  keepAnswers: aDuration,
  httpKeepAliveMs: aDuration,
  waitForDirectoryMs: aDuration,
  answersQuotaBytes: aSize,
  historyQuotaBytes: aSize,
  awakeMemoryBytes: aSize,
  takeOverGraceMs: aDuration,
  effectGraceMs: aDuration,
  onTakenOver: aCallback,
  onMoved: aCallback,
  serverReady: ["a promise", (value) => typeof (value as Partial<PromiseLike<unknown>> | null)?.then === "function"],
};

/** The options that a program has given, without its own settings. Errors: MK_USAGE, if the app refuses those. */
export function screenNodeOptions<S>(options: GivenNodeOptions<S>): GivenNodeOptions<S> {
  return screenOptions("the node", options, nodeOptionTypes, "MK_USAGE");
}
