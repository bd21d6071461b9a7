/** A page of metrics with everything that a node can have on it, for the reference and for tests. */
import { Histogram, Histograms } from "#maceken/base/histogram.js";
import type { NodePart } from "#maceken/base/part.js";
import { KernelCore } from "#maceken/kernel/kernel-core.js";
import { noPeers } from "#maceken/kernel/contract/kernel-options.js";
import { KeptForArchive } from "#maceken/log/disk/kept-for-archive.js";
import { TurnLogCounters } from "#maceken/log/writing/turn-log-options.js";
import {
  backlogMetricsText,
  inputMetricsText,
  keyMetricsText,
  scanMetricsText,
  sleepMetricsText,
  metricsText,
} from "#maceken/observe/state/metrics.js";
import { partsMetricsText } from "#maceken/observe/state/part-metrics.js";
import { AppDefinition } from "#maceken/service/app.js";

/** One that has not begun. */
export function newKernel(part?: NodePart): KernelCore {
  return new KernelCore({
    part,
    name: "bank",
    app: new AppDefinition({ version: 1 }),
    peering: noPeers,
    random: () => 0,
    newIncarnation: () => "life",
    durable: true,
  });
}

export function metricsPage(): string {
  const kernel = newKernel();
  kernel.channels.getOrCreate("auction");
  const times = new Histograms();
  times.of("bank.open").add(1);
  const { progress: archive } = new KeptForArchive();
  const counters = new TurnLogCounters();
  const log = { counters, liveBytes: 0, reserved: true, syncTimes: new Histogram(), archive } as never;
  const kinds = [{ name: "tickets", path: "tickets/:id", keys: 0 }];
  const ofKeys =
    keyMetricsText({ kinds, lists: [{ name: "tickets.byStatus", global: true, rows: 0 }] }, 0) +
    scanMetricsText({ scannedRows: new Map([["tickets.byStatus", 0]]), cacheBytes: 0 });
  const page = metricsText(kernel, {
    live: { listeners: 0, questions: 0, runs: 0, slowRuns: 0, turnedAway: 0, spentMs: 0, bytes: 0 },
    unanswered: 0,
    hasBackpressure: false,
    log,
    spare: { figures: { pid: 1, memoryBytes: 0, lagMs: 0 } },
    turnTimes: times,
    pausedEffects: ["sendMail"],
    answers: { ok: 0, refused: 0, unavailable: 0, failed: 0 },
    effectTries: new Map([["sendMail", { ok: 0, retried: 0, failed: 0 }]]),
    effectTimes: { ok: times, failed: times },
  });
  const stored = { awake: 0, asleep: 0, outdated: 0, idempotencyKeys: 0, files: 0, bytes: 0, peakBytes: 0 };
  return (
    page +
    backlogMetricsText([{ queue: "effect:sendMail", count: 0, oldestMs: null }]) +
    inputMetricsText([]) +
    ofKeys +
    sleepMetricsText({ ...stored, upgradeDue: 0, upgradeFailed: 0, failures: { read: 0, sweep: 0, merge: 0 } }, false)
  );
}

/** What a node with parts adds. */
export function partsPage(): string {
  const parts = { missingParts: [], seesOtherVersion: false, heldMessages: 0 };
  const page = metricsText(newKernel({ node: "carts", index: 3, count: 4 }), {
    unanswered: 0,
    hasBackpressure: false,
    parts,
  });
  const ofEveryNode = new Set(metricsPage().match(/\b(?:maceken|process)_\w+/g));
  const added = page.split("\n").filter((line) => !ofEveryNode.has(/\b(?:maceken|process)_\w+/.exec(line)?.[0] ?? ""));
  return partsMetricsText("carts", [{ part: 3, isUp: true, text: added.join("\n"), standbys: 1 }]);
}

/** What a node shows while it is a standby. */
export function standbyPage(): string {
  return metricsText(newKernel(), { unanswered: 0, hasBackpressure: false, standbyAgeMs: 0 });
}
