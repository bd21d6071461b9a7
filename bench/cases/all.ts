/** The suite, in the order in which it runs. */
import type { Case } from "../lib/case.ts";
import { bounceCase, tlsCase } from "./bounce.ts";
import { checkCase } from "./check.ts";
import { counterClientCase, counterHttpCase } from "./counter.ts";
import { databaseCase } from "./database.ts";
import { effectsCase } from "./effects.ts";
import { heapCase } from "./heap.ts";
import { largeCase } from "./large.ts";
import { liveCase } from "./live.ts";
import { loaderCase } from "./loader.ts";

export const allCases: readonly Case[] = [
  bounceCase(1),
  bounceCase(100),
  bounceCase(1000),
  tlsCase,
  counterClientCase,
  counterHttpCase,
  liveCase,
  effectsCase,
  databaseCase,
  loaderCase,
  heapCase,
  largeCase,
  checkCase,
];
