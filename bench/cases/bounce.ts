/**
 * Two processes, messages of 16 bytes bouncing between them, each handled in a durable turn that counts and sends one back. One
 * in flight shows latency, a hundred and a thousand show throughput and what a turn costs.
 */
import { bounce, bouncing, type BounceRun } from "../lib/bounce.ts";
import type { Case } from "../lib/case.ts";
import { figure, type Figure, type Floor } from "../lib/figure.ts";
import { summarise } from "../lib/statistics.ts";

const payloadBytes = 16;
const sync = "fdatasync a group";

/** Bounds by messages in flight, where there are some. */
interface Musts {
  readonly syncs?: number;
  readonly logBytes?: number;
}

const musts: Readonly<Record<number, Musts>> = {
  1: { logBytes: 280 },
  100: { syncs: 0.05, logBytes: 130 },
};

/** Throughput without TLS over throughput with it: encryption may cost a quarter. */
const mustTlsRatio = 1.33;

/** Both wires take turns, so that a busy machine is busy for both. */
export const tlsCase: Case = {
  name: "bounce-tls",
  title: `two processes, ${payloadBytes} bytes, 100 in flight, with TLS and without`,
  async run(context) {
    const encrypted: number[] = [];
    const plain: number[] = [];
    for (let run = 0; run < context.runs; run++) {
      context.progress(`run ${run + 1} of ${context.runs}`);
      encrypted.push((await bounce(context, 100, payloadBytes, "tls")).turnsPerSecond);
      plain.push((await bounce(context, 100, payloadBytes, "plain")).turnsPerSecond);
    }
    const floor: Floor = { what: "without TLS", value: summarise(plain).median };
    return [
      figure(encrypted, {
        name: "bounce-tls.turns",
        unit: "turns/s",
        better: "higher",
        sync,
        floor,
        must: { of: "ratio", bound: mustTlsRatio },
      }),
    ];
  },
};

export function bounceCase(inFlight: number): Case {
  const name = `bounce-${inFlight}`;
  const must = musts[inFlight] ?? {};
  const atMost = (bound: number | undefined): Pick<Figure, "must"> =>
    bound === undefined ? {} : { must: { of: "value", bound } };
  return {
    name,
    title: `two processes, ${payloadBytes} bytes, ${inFlight} in flight`,
    workload: bouncing(inFlight, payloadBytes),
    async run(context) {
      const runs: BounceRun[] = [];
      for (let run = 0; run < context.runs; run++) {
        context.progress(`run ${run + 1} of ${context.runs}`);
        runs.push(await bounce(context, inFlight, payloadBytes));
      }
      const perRun = (value: (run: BounceRun) => number): number[] => runs.map(value);
      const mean = (value: (window: BounceRun["windows"][0]) => number): number[] =>
        runs.map(({ windows }) => (value(windows[0]) + value(windows[1])) / 2);
      return [
        figure(
          perRun((run) => run.turnsPerSecond),
          {
            name: `${name}.turns`,
            unit: "turns/s",
            better: "higher",
            sync,
          },
        ),
        figure(
          perRun((run) => run.hops.p50),
          { name: `${name}.hop-p50`, unit: "us", better: "lower", sync },
        ),
        figure(
          perRun((run) => run.hops.p99),
          { name: `${name}.hop-p99`, unit: "us", better: "lower", sync },
        ),
        figure(
          mean((window) => window.cpuUsPerTurn),
          {
            name: `${name}.cpu`,
            unit: "us/turn",
            better: "lower",
            sync,
            note: "of each process",
          },
        ),
        figure(
          mean((window) => window.syncsPerTurn),
          {
            name: `${name}.syncs`,
            unit: "syncs/turn",
            better: "lower",
            sync,
            note: "counted at node:fs",
            ...atMost(must.syncs),
          },
        ),
        figure(
          mean((window) => window.logBytesPerTurn),
          { name: `${name}.log`, unit: "bytes/turn", better: "lower", sync, ...atMost(must.logBytes) },
        ),
      ];
    },
  };
}
