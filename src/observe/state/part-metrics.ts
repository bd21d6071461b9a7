/** Joins the pages of metrics of a node's parts into one, in which each series has the label `part`. */
import { gauge } from "./metrics.ts";

export interface PartPage {
  readonly part: number;
  readonly isUp: boolean;
  /** Absent for a part that has not answered, or that another machine reports. */
  readonly text?: string | undefined;
  /** Parts may share a process. */
  readonly pid?: number;
  /** Undefined if that is not known. */
  readonly standbys?: number | undefined;
}

const ofProcess = /^(?:process_(?:start_time_seconds|cpu_seconds_total)|maceken_(?:js_heap|resident)_bytes)$/;

export function partsMetricsText(node: string, pages: readonly PartPage[]): string {
  /** By name. Prometheus wants all series of a metric together, after one description. */
  const families = new Map<string, { readonly head: Set<string>; readonly series: string[] }>();
  const add = (text: string, part: number, hasProcess = true): void => {
    let name = "";
    for (const line of text.split("\n")) {
      if (line.startsWith("# ")) name = line.split(" ")[2]!;
      if (line === "" || (!hasProcess && ofProcess.test(name))) continue;
      const family = families.getOrInsert(name, { head: new Set(), series: [] });
      if (line.startsWith("# ")) family.head.add(line);
      else family.series.push(line.replace(/[{ ]/, (at) => (at === "{" ? `{part="${part}",` : `{part="${part}"} `)));
    }
  };
  const addGauge = (name: string, help: string, part: number, value: number): void =>
    add(gauge(name, help, [[`{name="${node}"}`, value]]), part);
  const processes = new Set<number | undefined>();
  for (const { part, isUp, text, pid, standbys } of pages) {
    const upHelp =
      "1 if this part of the node has answered. Each machine reports it for all parts, and all other metrics only for its own.";
    addGauge("part_up", upHelp, part, Number(isUp));
    if (text === undefined) continue;
    if (standbys !== undefined)
      addGauge("part_standbys", "Standbys that could take over this part at once.", part, standbys);
    add(text, part, !processes.has(pid));
    processes.add(pid);
  }
  return Array.from(families.values(), ({ head, series }) => `${[...head, ...series].join("\n")}\n`).join("");
}
