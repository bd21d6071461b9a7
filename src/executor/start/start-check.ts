/**
 * Checks at a start whether the app fits the stored data, awake or asleep, and plans the restart turn. The loader calls the methods in the
 * order in which they stand here. It runs the restart turn after `requireFit`.
 */
import type { NodePart } from "../../base/part.ts";
import { touch } from "../../heap/changes/barrier.ts";
import type { FinishOptions, HeapLoader } from "../../heap/heap-loader.ts";
import type { LastCode } from "../../heap/loading/field-risks.ts";
import type { ClassChange, OutdatedObjects } from "../../heap/loading/outdated-objects.ts";
import type { AppDefinition } from "../../service/app.ts";
import type { RestartWork } from "./birth-and-restart.ts";
import { checkApp, describeFit, requireCompatibleVersion, requireSamePart } from "./check-app.ts";
import {
  type ArgumentProblem,
  findOutdatedArguments,
  problemOfCall,
  problemOfEffects,
} from "../../turn/work/outdated-arguments.ts";
import { applyFates } from "../../turn/work/outdated-frames.ts";
import { findChangedTimers, type OnChangedTimer } from "./changed-timers.ts";
import { renamedKindNotes } from "./check-keys.ts";
import { findGoneAwaits } from "./gone-awaits.ts";
import { ChangesOfStart } from "./key-changes.ts";
import { missingEffectWarnings } from "./missing-effects.ts";
import { livenessOfKeys, liveRoots } from "./live-roots.ts";
import type { TurnClock } from "../../turn/contract/turn-ports.ts";
import { countDueKeys } from "../../turn/sorted/code-tags.ts";
import { VersionChange } from "./repeated-upgrade.ts";
import { exemptRolledBack, rememberRolledBack } from "./rolled-back-frames.ts";
import { SleeperPlan } from "./sleeper-plan.ts";
import { SleeperTrials, type TrialPorts } from "./sleeper-trials.ts";
import { StateSurvey } from "./state-survey.ts";
import { SleepingCode } from "./sleeping-code.ts";
import {
  changedConstantNotes,
  passNotes,
  type StartNote,
  stuckCallsWarning,
  type UpgradeFacts,
  upgradeNotes,
  type UpgradeWarning,
  warningNote,
} from "./upgrade-facts.ts";
import { distinct, judgeHarm, refuses, requireNoLoss } from "./upgrade-harm.ts";
import { hasSameOutline, LastOutline, noteOutline } from "../../turn/state/code-outline.ts";
import { type NodeState, ReplyState, type TimerState } from "../../turn/state/node-state.ts";
import { KeyView } from "../../keys/view/key-view.ts";
import { sleepingEffectTallies } from "../../turn/sorted/effect-entries.ts";
import type { KeySource } from "../../keys/life/key-indexes.ts";

/** What the check needs of the executor. */
type CheckedExecutor = KeySource & TrialPorts["executor"];

export interface StartCheckOptions {
  readonly name: string;
  readonly app: AppDefinition;
  readonly part?: NodePart | undefined;
  readonly takesBack?: number | undefined;
  readonly repeatConsentAt?: number | undefined;
  readonly acceptLoss?: string | undefined;
  readonly keepsOutline?: boolean | undefined;
}

export interface StartFindings {
  /** What the new code changes in the data. */
  upgrade?: UpgradeFacts;
  /** The version that was taken back, if `upgraded` may repeat its steps. */
  repeatedVersion?: number | undefined;
  /** The notes that report `upgrade.warnings`. */
  warningNotes: readonly StartNote[];
  /** What the new code means for the sleeping keys. It is set together with `upgrade`. */
  sleeperPlan?: SleeperPlan;
  /** Tries the upgrade of sleeping keys. It is set at the end of a start that succeeds, if any key sleeps. */
  sleeperTrials?: SleeperTrials;
  /** Returns the awaits of the code that ran last at which a call could not go on. It is set together with `upgrade`. */
  findGoneAwaits?(): string[];
  /** Reports the timers whose schedule the new code changes, given those of the heap before the start. It is set at the end of the start. */
  findChangedTimers?(awake: readonly TimerState[], found: OnChangedTimer): void;
}

export class StartCheck {
  readonly findings: StartFindings = { warningNotes: [] };
  readonly #loader: HeapLoader;
  readonly #executor: CheckedExecutor;
  readonly #options: StartCheckOptions;
  readonly #note: (note: StartNote) => void;
  #outline: LastOutline | undefined;
  #last: LastCode | undefined;
  /** The stored calls of sleeping keys whose arguments may no longer fit, by their tags. */
  readonly #problems = new Map<string, ArgumentProblem>();
  /** The harm in the heap. If keys sleep, it is judged together with theirs, so that one refusal lists all losses. */
  #harm: readonly UpgradeWarning[] = [];
  #mayChangeSleepers = false;
  #rolledBackFrames: readonly string[] = [];

  constructor(
    loader: HeapLoader,
    executor: CheckedExecutor,
    options: StartCheckOptions,
    note: (note: StartNote) => void,
  ) {
    this.#loader = loader;
    this.#executor = executor;
    this.#options = options;
    this.#note = note;
  }

  get #state(): NodeState {
    return this.#loader.root as NodeState;
  }

  /** Throws MK_VERSION_LOWER if a later version of the app has written what is loaded so far. */
  requireVersion(): void {
    requireCompatibleVersion(this.#state, this.#options.app, this.#options.takesBack);
  }

  /** Turns what is loaded into live objects. `onReply` gets each stored reply. */
  finishHeap(onReply: (reply: ReplyState) => void, options: FinishOptions = {}): OutdatedObjects {
    const state = this.#state;
    const { app } = this.#options;
    const outline = new LastOutline(state);
    this.#outline = outline;
    this.#last = {
      // In a rollback, the older program's constructors say nothing about what the newer one has stored.
      constructed: state.version > app.version ? undefined : state.constructed,
      isTakenBack: state.version > app.version,
      hasOutline: state.outline !== undefined,
      kindOf: (className, field) => outline.kind(className, field),
    };
    return this.#loader.finish((reply) => onReply(reply as ReplyState), {
      type: ReplyState,
      grows: true,
      liveRoots: (wanted) => liveRoots(this.#state, app.hasKeys ? app.kinds : undefined, wanted),
      isLive: livenessOfKeys(state, app),
      skipsDroppedVolatiles: app.hasKeys,
      lastCode: () => this.#last!,
      ...options,
    });
  }

  /** Finds out how the classes and constants of the stored objects have changed. */
  compare(outdated: OutdatedObjects): void {
    const { state } = this.#executor;
    const asleep = new SleepingCode(state, this.#executor.sleepers);
    const { app, takesBack } = this.#options;
    // A commit need not raise the version, so it can also be taken back under the same one.
    const isRollback = app.version <= state.version && takesBack === state.version;
    this.#rolledBackFrames = exemptRolledBack(state, this.#loader.classes.missing, asleep, isRollback);
    this.findings.findGoneAwaits = () => findGoneAwaits(this.#outline!, this.#loader.classes.names, isRollback);
    const sleepers = new SleeperPlan(state, asleep, app.version, this.#last!);
    this.findings.sleeperPlan = sleepers;
    const constants = [...this.#loader.changedConstants, ...sleepers.changedConstants];
    for (const note of changedConstantNotes(constants)) this.#note(note);
    this.findings.upgrade = {
      fromVersion: state.version,
      services: [...state.services.keys()],
      changes: outdated.changes(),
      changesAsleep: sleepers.changes,
      lost: [],
      resumed: [],
      moved: [],
      doubtful: [],
      stuck: [],
      warnings: [],
    };
  }

  /** Throws a MaceKenError if the app does not fit the data. Otherwise it returns what the restart turn has to do. */
  requireFit(
    outdated: OutdatedObjects,
    survey = new StateSurvey(this.#state, this.#options.app),
  ): Omit<RestartWork, "adoptIncarnation"> {
    const { state } = this.#executor;
    const { app, name, part, takesBack, keepsOutline } = this.#options;
    const sleepers = this.findings.sleeperPlan!;
    const { changes } = this.findings.upgrade!;
    const risks = this.#loader.risks!;
    const rolledBackFrames = this.#rolledBackFrames;
    requireSamePart(state, name, part);
    const { classes, standIns } = this.#loader;
    const keys = new KeyView(this.#executor);
    const fit = checkApp(
      { state, missing: classes.missing, standIns, survey, changes, keys, sleepers },
      app,
      takesBack,
    );
    this.findings.upgrade = { ...this.findings.upgrade!, ...describeFit(fit) };
    for (const note of upgradeNotes(this.findings.upgrade, app)) this.#note(note);
    if (this.findings.upgrade.stuck.length > 0)
      for (const note of this.#addWarnings([stuckCallsWarning])) this.#note(note);
    for (const note of renamedKindNotes(state, app)) this.#note(note);
    const ofStart = new ChangesOfStart(this.findings.upgrade, sleepers, app.version);
    ofStart.refuseLateReads();
    const isSameOutline = hasSameOutline(state, app);
    const work = isSameOutline
      ? []
      : findOutdatedArguments(state, survey.suspects, app, this.#outline!, sleepers.code.services);
    for (const call of isSameOutline ? [] : sleepers.code.calls) {
      const problem = problemOfCall(call, app, this.#outline!);
      if (problem !== undefined) this.#problems.set(call.tag, problem);
    }
    for (const tally of isSameOutline ? [] : sleepingEffectTallies(state)) {
      const problem = problemOfEffects(tally, app, this.#outline!);
      if (problem !== undefined) this.#problems.set(tally.tag, problem);
    }
    this.#mayChangeSleepers = sleepers.isNew || (!isSameOutline && state.outline !== undefined);
    const sleepingServices = [...sleepers.code.services.values()].flat();
    const ofKeys = [...survey.keyPrototypes, ...sleepingServices];
    const change = state.version === app.version ? undefined : new VersionChange(state, app, ofKeys);
    this.findings.repeatedVersion = change?.repeats;
    return {
      survey,
      admitVersion: (now) => {
        for (const note of change?.admit(now, this.#options.repeatConsentAt) ?? []) this.#note(note);
      },
      changesOf: (kind) => ofStart.ofKind(kind),
      lost: fit.lost,
      resumed: fit.resumed,
      unset: unsetFields([...changes, ...sleepers.changes]),
      sleepingServices,
      left: risks.left,
      checkHarm: () => {
        this.#harm = judgeHarm(state, risks.find(), work);
        if (sleepers.code.services.size === 0) requireNoLoss(this.#harm, this.#options.acceptLoss);
        const missing = missingEffectWarnings(state, app, survey.suspects.effects);
        for (const note of this.#addWarnings([...this.#harm, ...missing])) this.#note(note);
        if (keepsOutline !== false) noteOutline(state, app);
      },
      bringUpToDate() {
        sleepers.store();
        rememberRolledBack(state, rolledBackFrames);
        applyFates(fit.fates);
        outdated.bringUpToDate();
        risks.watch();
        if (outdated.grown.length > 0) touch(state).grown = outdated.grown.map(({ stored }) => stored);
        else if (state.grown !== undefined) delete touch(state).grown;
      },
    };
  }

  /** Returns the notes about sleeping keys. The restart turn has run, but its record is dropped if this throws. */
  judgeSleepers(clock: () => TurnClock): StartNote[] {
    const sleepers = this.findings.sleeperPlan!;
    const executor = this.#executor;
    this.findings.findChangedTimers = (awake, found) => findChangedTimers(executor, clock, sleepers.code, awake, found);
    if (sleepers.code.services.size === 0) return [];
    const ports = {
      executor,
      last: this.#last!,
      problems: this.#problems,
      setFields: this.#loader.risks!.setFields,
      clock,
    };
    const trials = new SleeperTrials(sleepers, ports);
    if (this.#mayChangeSleepers) trials.tryExamples();
    trials.requireNoHarm();
    requireNoLoss([...this.#harm, ...trials.warnings()], this.#options.acceptLoss);
    const notes = this.#addWarnings(trials.warnings());
    this.findings.sleeperTrials = trials;
    return [...notes, ...passNotes(countDueKeys(executor.state))];
  }

  /** Returns the notes for those of the warnings that are new. */
  #addWarnings(more: readonly UpgradeWarning[]): StartNote[] {
    const { findings } = this;
    const known = findings.upgrade!.warnings;
    const warnings = distinct([...known, ...more.filter((each) => !refuses(each, this.#options.acceptLoss))]);
    const notes = warnings.slice(known.length).map(warningNote);
    findings.upgrade = { ...findings.upgrade!, warnings };
    findings.warningNotes = [...findings.warningNotes, ...notes];
    return notes;
  }
}

function unsetFields(changes: readonly ClassChange[]): Map<string, readonly string[]> {
  const fields = new Map<string, string[]>();
  for (const { name, unset } of changes) if (unset.length > 0) fields.getOrInsert(name, []).push(...unset);
  return fields;
}
