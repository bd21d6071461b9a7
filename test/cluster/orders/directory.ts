/**
 * A deployment from version 1 to 2 in a directory, as a world for search.ts. The parents decide by the real tables; the
 * processes, locks and data are a model.
 */
import assert from "node:assert/strict";
import { deploymentSteps } from "#maceken/cluster/rules/deployment-rules.js";
import { deploymentInDirectory, mayGiveUpInDirectory } from "#maceken/cluster/rules/deployment-views.js";
import { restartsPart } from "#maceken/cluster/rules/restart-rules.js";
import type { DeploymentStage } from "#maceken/node/discovery/machines-table.js";
import type { Move, World } from "./search.ts";

interface Part {
  version: number;
  old: "none" | "starting" | "owner" | "paused";
  /** The new parent has told the old one not to start the part again. */
  isTaken: boolean;
  new: DeploymentStage | "none" | "owner";
  /** Its data have something that version 2 refuses. */
  isSpoilt: boolean;
}

interface State {
  parts: Part[];
  isOldAlive: boolean;
  /** Who has the new processes. */
  deployer: "new parent" | "old parent" | "nobody";
  /** Whether the deployer has found a parent that runs the node. */
  hasOld: boolean;
  hasCommitted: boolean;
  /** An error or a note has named a remedy. */
  isToldRemedy: boolean;
  /** Something other than new work has gone wrong. */
  wasDisturbed: boolean;
  faults: number;
}

/** `old`: "current" if a parent runs the node, or "none" for a start of the whole node with new code. */
export function directoryWorld(count: number, old: "current" | "none", faults: number): World<State> {
  const hasOld = old !== "none";

  const known = (s: State) => ({
    stages: new Map(s.parts.flatMap((p, i) => (p.new === "none" || p.new === "owner" ? [] : [[i, p.new] as const]))),
    old: s.hasOld ? { isAlive: s.isOldAlive, canFinish: s.deployer === "new parent" } : undefined,
    changesVersion: true,
    hasCommitted: s.hasCommitted,
    isHeld: false,
  });

  const endNew = (part: Part, next: "loading" | "none"): void => {
    part.new = next;
    if (part.old === "paused") part.old = "owner";
  };

  const endNewParent = (s: State): void => {
    const isFinished = s.hasCommitted && s.isOldAlive;
    for (const part of s.parts) {
      endNew(part, isFinished ? "loading" : "none");
      if (isFinished || !s.isOldAlive) continue;
      part.isTaken = false;
      if (part.old === "none" && part.version === 1) part.old = "starting";
    }
    s.deployer = isFinished ? "old parent" : "nobody";
    s.isToldRemedy ||= !isFinished;
  };

  const ended = (s: State, index: number, refusal?: string): void => {
    const mayGiveUp = s.deployer === "new parent" && mayGiveUpInDirectory(known(s));
    const end = { refusal, blames: refusal && "program", wasSignalled: !refusal, deploymentFailures: 1 } as const;
    s.isToldRemedy ||= refusal !== undefined;
    if (restartsPart({ ...end, mayGiveUp, hasWorked: true, isOnlyPart: false } as never))
      endNew(s.parts[index]!, "loading");
    else endNewParent(s);
  };

  const tryFirstTurn = (s: State, index: number, next: DeploymentStage): void => {
    const part = s.parts[index]!;
    if (!part.isSpoilt) return void (part.new = next);
    if (hasOld && !s.wasDisturbed) assert.ok(!s.hasCommitted, "work has made a later part refuse");
    ended(s, index, "MK_FRAMES_OUTDATED");
  };

  const advanceNew = (s: State, index: number): void => {
    const part = s.parts[index]!;
    const isRun = part.old === "owner";
    if (part.new === "loading" && !s.hasOld) tryFirstTurn(s, index, "prepared");
    else if (part.new === "loading" && isRun) tryFirstTurn(s, index, "loaded");
    else if (part.new === "loading") part.new = "vacant";
    else if ((part.new === "vacant" || part.new === "locking") && isRun) part.new = "loading";
    else if (["loaded", "settling", "settled", "pausing"].includes(part.new) && !isRun) part.new = "loading";
    else if (part.new === "settling") part.new = "settled";
    else if (part.new === "locking") tryFirstTurn(s, index, "prepared");
    else if (part.new === "pausing") {
      part.old = "paused";
      tryFirstTurn(s, index, "prepared");
    } else if (part.new === "committed") Object.assign(part, { version: 2, old: "none", new: "owner" });
  };

  const step = (s: State, isOverdue: boolean): void => {
    const wasDecided = s.hasCommitted;
    const before = s.parts.map((part) => part.new);
    for (const { index, action } of deploymentSteps({ ...deploymentInDirectory(known(s)), isOverdue })) {
      const part = s.parts[index]!;
      if (action === "abort") endNew(part, "loading");
      if (action === "settle") {
        assert.ok(wasDecided || !before.includes("loading"), "new effects wait while another part loads");
        part.new = "settling";
      }
      if (action === "open") {
        assert.ok(wasDecided || !before.includes("loading"), "a part is paused while another one loads");
        const areSettled = !before.includes("loaded") && !before.includes("settling");
        assert.ok(part.new === "vacant" || wasDecided || areSettled, "a part is paused while effects are finishing");
        part.new = part.new === "vacant" ? "locking" : "pausing";
      }
      if (action !== "commit") continue;
      const isTried = before.every((stage) => stage === "prepared");
      assert.ok(wasDecided || isTried, "a part changes before all were tried");
      Object.assign(part, { new: "committed", isTaken: true, old: part.old === "starting" ? "none" : part.old });
      s.hasCommitted = true;
    }
  };

  const fault = (name: string, apply: (s: State) => void): Move<State> => ({
    name,
    isFault: true,
    apply(s) {
      s.wasDisturbed = true;
      apply(s);
    },
  });

  function* movesOfPart(part: Part, i: number): Generator<Move<State>> {
    yield { name: `the new process of part ${i} goes on`, apply: (s) => advanceNew(s, i) };
    if (part.old === "starting" && !["prepared", "committed", "owner"].includes(part.new))
      yield { name: `the old process of part ${i} starts`, apply: (s) => void (s.parts[i]!.old = "owner") };
    if (part.old === "owner" && !part.isSpoilt)
      yield { name: `work arrives in part ${i}`, isFault: true, apply: (s) => void (s.parts[i]!.isSpoilt = true) };
    if (part.old === "owner" || part.old === "paused")
      yield fault(`the old process of part ${i} is killed`, (s) => {
        s.parts[i]!.old = part.isTaken ? "none" : "starting";
      });
    if (part.new !== "none" && part.new !== "owner")
      yield fault(`the new process of part ${i} is killed`, (s) => ended(s, i));
  }

  const killOldParent = (s: State): void => {
    s.isOldAlive = false;
    for (const part of s.parts) part.old = "none";
    if (s.deployer === "old parent") endNewParent(s);
  };

  /** What the remedies say: remove the cause, and start the new version, with --take-over if the node runs. */
  const followRemedy = (s: State): void => {
    s.isToldRemedy = false;
    for (const part of s.parts) part.isSpoilt = false;
    if (s.deployer !== "nobody") return;
    Object.assign(s, { deployer: "new parent", hasOld: s.isOldAlive, hasCommitted: false });
    for (const part of s.parts) part.new = "loading";
  };

  const isWell = ({ parts }: State): boolean =>
    parts.every((part) => part.new === "owner") || parts.every((part) => part.old === "owner" && part.new === "none");

  const part: Part = { version: 1, old: hasOld ? "owner" : "none", isTaken: false, new: "loading", isSpoilt: false };
  return {
    first: {
      parts: Array.from({ length: count }, () => part),
      isOldAlive: hasOld,
      deployer: "new parent",
      hasOld,
      hasCommitted: false,
      isToldRemedy: false,
      wasDisturbed: false,
      faults,
    },
    isWell,
    moves(state) {
      const moves = state.parts.flatMap((each, index) => [...movesOfPart(each, index)]);
      if (state.deployer !== "nobody") moves.push({ name: "the parent steps", apply: (s) => step(s, false) });
      if (state.parts.some((each) => each.new === "pausing" || each.old === "paused"))
        moves.push(fault("the pause is overdue", (s) => step(s, true)));
      if (state.deployer === "new parent") moves.push(fault("the new parent is stopped or killed", endNewParent));
      if (state.isOldAlive) moves.push(fault("the old parent is stopped or killed", killOldParent));
      if (state.isToldRemedy && !isWell(state))
        moves.push({ name: "the operator follows the remedy", apply: followRemedy });
      if (state.isOldAlive && state.deployer === "nobody")
        assert.ok(
          state.parts.every((each) => each.old !== "none"),
          "an old parent leaves a part without a process",
        );
      return moves;
    },
  };
}
