/**
 * The table of operators' commands. The control socket, the database, other parts, the dashboard and a stopped node all
 * look a command up here. Released nodes and command lines speak these names, arguments and answers, so they can only be added to.
 */
import { performance } from "node:perf_hooks";
import { pending } from "../../async/durable-promise.ts";
import { MaceKenError } from "../../base/error.ts";
import {
  BacklogCount,
  type BacklogReport,
  mergeBacklogs,
  timeOfBacklog,
  waitingEntries,
} from "../../observe/state/backlog.ts";
import { inSlices } from "../process/slices.ts";
import { idOf } from "../../heap/objects/mark.ts";
import { deferredReport } from "../../observe/state/deferred.ts";
import { pausesOf } from "../../observe/state/effects.ts";
import { inspectState } from "../../observe/state/inspect.ts";
import { merged, minOf } from "../../observe/state/merged.ts";
import { peerReports } from "../../observe/state/peers.ts";
import { type SuspendedCallReport, suspendedCallReport } from "../../observe/state/suspended.ts";
import { countTimersOfCalls, isOfProgram, type TimerReport, timerReport } from "../../observe/state/timers.ts";
import { waitingCallsByStep } from "../../turn/state/waiting-calls.ts";
import {
  answersIn,
  listOf,
  naturalNumber,
  type NodeReader,
  optional,
  reads,
  text,
  unchecked,
  unknownCommand,
  type WriteRow,
  writes,
  flag,
} from "./command-row.ts";
import {
  type DeadAnswer,
  deadLetterReport,
  type LetterChoice,
  letterIds,
  operateOnLetters,
  letterArguments,
} from "./dead-letters.ts";
import {
  type EffectAnswer,
  type EffectChoice,
  listedEffects,
  operateOnEffects,
  reportOfListed,
  type PauseAnswer,
  type PauseChoice,
  pauseEffects,
  effectListArguments,
  effectArguments,
  pauseArguments,
} from "./effect-commands.ts";
import { keyCommands } from "./key-commands.ts";
import { cancelCalls, cancelTimers, noSuchCall, callFilter, callId } from "./cancel-commands.ts";
import { filterBy, type InPart, listing, sleeperArguments } from "./listing.ts";
import { mergeInspections, mergePeers, type PeerRow } from "./merge-answers.ts";
import { mergeStatus, statusOf } from "./node-status.ts";
import { redoCalls, redoArguments } from "./redo-command.ts";
import { sortedCommands } from "./sorted-commands.ts";
import type { PartCommands } from "../parts/part-commands.ts";
import { hasSleepFigures, sleepFigures } from "../../observe/state/sleep-figures.ts";
import {
  callIdSeparator,
  callReportsOfKey,
  callSorts,
  findCallById,
  idInKeyOf,
} from "../../observe/state/key-reports.ts";
import { serviceName } from "../../turn/contract/turn-input.ts";
import type { NodeState, TimerState } from "../../turn/state/node-state.ts";

const after = optional(naturalNumber);

const ownersShown = 20;
/** A running node counts each source of a backlog for this long, so that its answer comes before the caller's timeout. */
const countBacklogMs = 2_000;

export const inspectArguments = {
  path: text,
  /** The stored name with which the path begins. Without it, the path is read as an operator has typed it. */
  service: optional(text),
  depth: optional(naturalNumber),
  items: optional(naturalNumber),
  skip: optional(naturalNumber),
  /** False leaves out the pending work, which takes long to describe where there is much. */
  pending: optional<false>({ accepts: (value) => value === false }),
};

export const commandTable = {
  status: reads({
    arguments: { countsCalls: flag },
    answer: (node, { countsCalls }) => statusOf(node, countsCalls),
    merge: mergeStatus,
  }),

  inspect: reads({
    arguments: inspectArguments,
    answer({ kernel, limits, process }, { path, service, depth, items, skip = 0, pending = true }) {
      const bounds = { ...(depth === undefined ? {} : { depth }), ...(items === undefined ? {} : { items }), skip };
      const measuring = { heap: kernel.heap, maxObjects: limits.maxMeasured };
      const isLive = process !== undefined;
      const asked = service === undefined ? path : { service, path };
      const inspection = inspectState(kernel, asked, { ...bounds, isLive }, measuring, pending, limits.maxSleepers);
      return path === "" && hasSleepFigures(kernel) ? { ...inspection, sleep: sleepFigures(kernel) } : inspection;
    },
    merge: (answers, { items }) => mergeInspections(answers, items),
  }),

  snapshot: writes({
    arguments: { searchesNames: flag },
    answer: async ({ names, snapshot }, { searchesNames }) =>
      searchesNames && names !== undefined ? { ...(await names.search()), searchesNames } : snapshot(),
  }),

  "snapshot blanks": writes({ arguments: {}, answer: ({ names }) => names?.blanks() ?? {} }),

  "segments protect": writes({
    arguments: {},
    answer(node) {
      node.protectSegments();
      return {};
    },
  }),

  ...keyCommands,
  ...sortedCommands,

  backlog: reads({
    arguments: { limit: optional(naturalNumber) },
    answer: (node, { limit = ownersShown }) => backlogOf(node, limit),
    merge: (answers, { limit = ownersShown }) => mergeBacklogs(answersIn(answers), limit),
    isBroadcast: true,
  }),

  "timers ls": listing({
    field: "timers",
    arguments: { after, ...sleeperArguments, filter: filterBy("service", "method", "name") },
    entries: ({ kernel }) => kernel.state.timers.values(),
    idOf: (timer) => (isOfProgram(timer) ? timer.id : undefined),
    matches: (timer, matcher, state) => matcher.matchesTimer(timer, state),
    report: (timer, { kernel: { state } }, { filter }) =>
      state.timers.has(timer.id) ? listedTimer(timer, state, filter !== undefined) : undefined,
    sleeping: {
      sorts: ["timer"],
      reports: ({ state }, matcher) =>
        [...state.timers.values()]
          .filter((timer) => isOfProgram(timer) && matcher?.matchesTimer(timer, state) !== false)
          .map((timer) => listedTimer(timer, state, matcher !== undefined)),
    },
    extra: ({ kernel }) => countTimersOfCalls(kernel),
  }),

  "timers cancel": writes({ arguments: { ids: listOf(text) }, answer: (node, { ids }) => cancelTimers(node, ids) }),

  "deferred ls": listing({
    field: "deferred",
    arguments: { after, filter: callFilter },
    entries: ({ kernel }) => kernel.state.deferred.keys(),
    idOf: (id) => id,
    matches: (id, matcher, { deferred }) => matcher.matchesDeferred(deferred.get(id)!),
    report: (id, { kernel }) => (kernel.state.deferred.has(id) ? deferredReport(id, kernel) : undefined),
  }),

  // `frames` is the earlier name of `maceken calls`.
  "frames ls": listing({
    field: "calls",
    arguments: { after, ...sleeperArguments, filter: callFilter },
    entries: ({ kernel }) => waitingCallsByStep(kernel.state),
    idOf: ({ promise }) => idOf(promise),
    matches: (call, matcher, state) => matcher.matchesCall(call, state),
    report: (call, { kernel: { state } }, { filter }): SuspendedCallReport<number | string> | undefined =>
      call.promise.state === pending
        ? { ...suspendedCallReport(call, state), ...(filter && idInKeyOf(call, state)) }
        : undefined,
    sleeping: { sorts: callSorts, reports: callReportsOfKey },
    extra: (_, count) => ({ count }),
  }),

  // For IDs of the form `KEY@TOKEN`. Each call keeps its ID as it was written.
  "frames of keys": reads({
    arguments: { ids: listOf(text) },
    answer: ({ kernel }, { ids }) =>
      ids.flatMap((id): InPart<SuspendedCallReport<string>>[] => {
        const found = findCallById(kernel.keys, id);
        return found === undefined ? [] : [{ ...suspendedCallReport(found.waiting, found.key.state), id }];
      }),
    merge: (answers) => answers.flatMap(({ part, answer }) => answer.map((call) => ({ ...call, part }))),
  }),

  "frames cancel": writes({
    arguments: { id: callId },
    async answer(node, { id }) {
      const { results } = await cancelCalls(node, [id]);
      if (!results[0]) throw noSuchCall(id);
      return { id };
    },
  }),

  "calls cancel": writes({
    arguments: { ids: listOf(callId), filter: callFilter },
    answer: (node, { ids, filter }) => cancelCalls(node, ids, filter),
  }),

  "calls redo": writes({ arguments: redoArguments, answer: redoCalls }),

  "dead ls": listing({
    field: "letters",
    arguments: {
      ...letterArguments,
      /** True leaves the arguments of a message unshortened, unless they are very large. */
      whole: unchecked<boolean | undefined>(),
    },
    entries: ({ kernel, limits }, choice) => letterIds(kernel, choice, limits.maxEntries + 1),
    // The scan has applied the filter.
    matches: () => true,
    idOf: (id) => id,
    report: (id, { kernel }, { whole }) => deadLetterReport(id, kernel, whole),
  }),
  "dead retry": letterCommand("retry"),
  "dead drop": letterCommand("drop"),
  // The command line of 0.9.0 uses these names if it has a filter.
  "dead retry matching": letterCommand("retry"),
  "dead drop matching": letterCommand("drop"),

  "effects ls": listing({
    field: "effects",
    arguments: effectListArguments,
    entries: listedEffects,
    idOf: (entry) => ("read" in entry ? entry.id : entry.effect.call),
    report: (entry, { kernel }) => reportOfListed(entry, kernel),
    extra: ({ kernel }) => pausesOf(kernel.state),
  }),
  "effects retry": effectCommand("retry"),
  "effects drop": effectCommand("drop"),
  "effects pause": pauseCommand("pause"),
  "effects resume": pauseCommand("resume"),

  "peers ls": reads({
    arguments: {},
    answer: ({ kernel, process }): PeerRow[] => peerReports(kernel, process !== undefined),
    merge: (answers, _, node) => mergePeers(answers, node),
  }),

  "peers forget": writes({
    arguments: { peer: text },
    async answer({ kernel, operate }, { peer }) {
      if (kernel.channels.get(peer) === undefined)
        throw new MaceKenError("MK_PEER_UNKNOWN", `this node has no peer ${peer}`, {
          remedy: "See `maceken peers ls DIR`.",
        });
      await operate({ kind: "forgetPeer", peer });
      return { name: peer };
    },
  }),

  // Only a running part answers the last three (parts/part-commands.ts). Two of them carry another command, which may write.
  "of part": writes({
    arguments: {
      part: unchecked<number>(),
      request: unchecked<unknown>(),
      waitMs: unchecked<number | undefined>(),
      isUrgent: unchecked<boolean | undefined>(),
    },
    answer: async (node, args) => (await partCommandsOf(node)).forward(args),
  }),
  "own dashboard": writes({
    arguments: { question: unchecked<unknown>() },
    answer: async (node, { question }) => (await partCommandsOf(node)).ownDashboard(question),
  }),
  "own metrics": reads({
    arguments: { machine: unchecked<string | undefined>() },
    answer: async (node, { machine }) => (await partCommandsOf(node)).ownMetrics(machine),
  }),
};

async function backlogOf({ kernel, process }: NodeReader, limit: number): Promise<BacklogReport> {
  const isRunning = process !== undefined;
  const moment = { isRunning, now: timeOfBacklog(kernel) };
  const count = new BacklogCount();
  for (const entries of waitingEntries(kernel, moment)) {
    const endMs = isRunning ? performance.now() + countBacklogMs : Infinity;
    await inSlices(entries, (entry) => {
      if (entry !== undefined) count.add(entry);
      const isLate = performance.now() > endMs;
      count.isPartial ||= isLate;
      return !isLate;
    });
  }
  return count.report(kernel, moment, limit, process?.waits?.() ?? []);
}

function listedTimer(timer: TimerState, state: NodeState, isFiltered: boolean): TimerReport {
  const report = timerReport(timer, state);
  return isFiltered ? { ...report, idInKey: serviceName(timer.service, state) + callIdSeparator + timer.id } : report;
}

function letterCommand(action: "retry" | "drop"): WriteRow<LetterChoice, Promise<DeadAnswer>> {
  return writes({
    arguments: letterArguments,
    // A request that names no letters must not mean all of them.
    isValid: ({ ids, peer, owner, all }) => [ids, peer, owner, all].filter((given) => given !== undefined).length === 1,
    answer: (node, choice) => operateOnLetters(node, action, choice),
    merge: (answers) => merged(answersIn(answers), { upTo: minOf }),
  });
}

function effectCommand(action: "retry" | "drop"): WriteRow<EffectChoice, Promise<EffectAnswer>> {
  return writes({
    arguments: effectArguments,
    answer: (node, choice) => operateOnEffects(node, action, choice),
    merge: (answers) => merged(answersIn(answers)),
  });
}

function pauseCommand(action: "pause" | "resume"): WriteRow<PauseChoice, Promise<PauseAnswer>> {
  return writes({
    arguments: pauseArguments,
    answer: (node, choice) => pauseEffects(node, action, choice),
    merge: (answers) => merged(answersIn(answers)),
    isBroadcast: true,
  });
}

function partCommandsOf({ process }: NodeReader): Promise<PartCommands> {
  if (process?.part === undefined) throw unknownCommand();
  return process.part;
}

type Table = typeof commandTable;

export type CommandName = keyof Table;
export type ReadCommand = { [N in CommandName]: Table[N]["writes"] extends false ? N : never }[CommandName];
export type WriteCommand = Exclude<CommandName, ReadCommand>;
export type CommandArgs<N extends CommandName> = Parameters<Table[N]["answer"]>[1];
export type CommandAnswer<N extends CommandName> = Awaited<ReturnType<Table[N]["answer"]>>;
export type ControlRequest<Name extends CommandName = CommandName> = {
  [N in Name]: { readonly command: N } & CommandArgs<N>;
}[Name];
