/** The metrics that a program adds to those of its node with `app(…).metrics({ … })`: what they are called, and how they are read. */
import { MaceKenError } from "../base/error.ts";

/** A number, or one for each `kind`. */
export type MetricValue = number | Readonly<Record<string, number>>;

/**
 * The second argument of a metric's function. Its counts include sleeping keys, and read no file. In a node in parts, they are those of one part.
 * @example
 * const carts = (_: unknown, counts: MetricCounts) => counts.keys("carts");
 */
export interface MetricCounts {
  /** The number of keys of a kind, such as "tickets". Without a kind, the number of all keys. Throws MK_USAGE if there is no such kind. */
  keys(kind?: string): number;
  /** The number of rows in a list, such as "tickets.open", over all owners and groups. Throws MK_USAGE if there is no such list. */
  rows(list: string): number;
}

export type Metrics<S> = Readonly<Record<string, (services: S, counts: MetricCounts) => MetricValue>>;

const metricName = /^[a-zA-Z_:][a-zA-Z0-9_:]*$/;

/** Errors: MK_APP_INVALID. */
export function checkedMetrics<S>(metrics: Metrics<S>): Metrics<S> {
  for (const [name, read] of Object.entries(metrics)) {
    if (!metricName.test(name) || name.startsWith("maceken_"))
      throw invalid(
        `cannot have ${JSON.stringify(name)}: a name has letters, digits and _, and does not begin with maceken_`,
      );
    if (typeof read !== "function") throw invalid(`needs a function for ${name}`);
  }
  return metrics;
}

function invalid(why: string): MaceKenError {
  return new MaceKenError("MK_APP_INVALID", `app(…).metrics ${why}`, {
    remedy: "Write app({ version }).service(…).metrics({ open_orders: ({ orders }) => orders.open.size }).",
  });
}
