/**
 * The sorted files of a node with the real turn log. The production code writes, merges, reads and removes them on the
 * log's disk, and raises the format in the manifest, so each of its disk operations is a boundary at which the node can crash.
 */
import { SortedEffects } from "#maceken/driver/sorted-effects.js";
import type { Scheduler } from "#maceken/driver/ports.js";
import { SortedFiles } from "#maceken/log/sorted/sorted-files.js";
import type { TestDisk } from "../test-disk.ts";
import type { LoggedDisk } from "./logged-disk.ts";
import {
  cacheBytes,
  directory,
  type SortedEffect,
  type SortedStorage,
  type SortedStoragePorts,
} from "./sorted-storage.ts";

export class LoggedSortedFiles implements SortedStorage {
  reader!: SortedFiles;
  isSlow = false;
  readonly #logged: LoggedDisk;
  #effects!: SortedEffects;

  /** Construct it before the disk is given to a node. */
  constructor(logged: LoggedDisk, nodeName: string) {
    this.#logged = logged;
    logged.createManifest(nodeName);
  }

  get disk(): TestDisk {
    return this.#logged.disk;
  }

  open({ report }: SortedStoragePorts): void {
    const logged = this.#logged;
    const scheduler: Pick<Scheduler, "nowMs" | "nextRound" | "pause"> = {
      nowMs: () => logged.clock(),
      nextRound: (action) => logged.schedule(0, action),
      pause: (delayMs, action) => logged.schedule(delayMs, action),
    };
    this.reader = new SortedFiles(logged.disk, directory, { cacheBytes, defers: () => this.isSlow });
    this.#effects = new SortedEffects({
      scheduler: scheduler as Scheduler,
      reader: this.reader,
      jobs: () => logged.log!.sorted,
      keepsSegments: () => false,
      step: report,
      orFail: (action) => action(),
    });
  }

  perform(effect: SortedEffect): void {
    switch (effect.kind) {
      case "writeSorted":
        return this.#effects.write(effect.file, effect.entries);
      case "mergeSorted":
        return this.#effects.merge(effect.merge);
      case "keepSorted":
        return this.#effects.keepOnly(effect.last, effect.needed);
      case "prefetch":
        return this.#effects.prefetch(effect.files, effect.reads);
    }
  }
}
