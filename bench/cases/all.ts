/** The suite, in the order in which it runs. */
import type { Case } from "../lib/case.ts";
import { awaitCase } from "./await.ts";
import { backlogCase } from "./backlog.ts";
import { logSpaceCase, snapshotCase } from "./beside.ts";
import { bounceCase, halfLoadCase, kibibyteCase, tlsCase } from "./bounce.ts";
import { checkCase } from "./check.ts";
import { compileCase } from "./compile.ts";
import { counterClientCase, counterHttpCase } from "./counter.ts";
import { databaseCase } from "./database.ts";
import { effectsCase } from "./effects.ts";
import { floorCase } from "./floor.ts";
import { gossipCase } from "./gossip.ts";
import { heapCase } from "./heap.ts";
import { hopCase } from "./hop.ts";
import { knownPeersCase } from "./known-peers.ts";
import { largeCase } from "./large.ts";
import { liveCase } from "./live.ts";
import { microCase } from "./micro.ts";
import { pairsCase } from "./pairs.ts";
import { recoveryCase, restartCase } from "./restart.ts";
import { simulationCase } from "./simulation.ts";
import { spareCase } from "./spare.ts";
import { startCase } from "./start.ts";
import { tracedCase } from "./traced.ts";

export const allCases: readonly Case[] = [
  floorCase,
  bounceCase(1),
  hopCase,
  bounceCase(100),
  bounceCase(1000),
  halfLoadCase,
  kibibyteCase,
  pairsCase,
  tlsCase,
  counterClientCase,
  counterHttpCase,
  liveCase,
  effectsCase,
  tracedCase,
  databaseCase,
  knownPeersCase,
  restartCase,
  spareCase,
  recoveryCase,
  startCase,
  compileCase,
  microCase,
  awaitCase,
  heapCase,
  largeCase,
  snapshotCase,
  logSpaceCase,
  backlogCase,
  simulationCase,
  gossipCase,
  checkCase,
];
