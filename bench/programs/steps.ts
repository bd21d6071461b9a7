/**
 * The steps of the two workflows that every system runs. A step does no work, but the answer of a workflow depends on
 * the results of all three.
 */
export interface Line {
  readonly sku: string;
  readonly count: number;
  readonly cents: number;
}

export interface Basket {
  readonly customer: string;
  readonly address: string;
  readonly lines: readonly Line[];
}

export interface Payment {
  readonly customer: string;
  readonly cents: number;
}

export interface Parcel {
  readonly address: string;
  readonly reservation: string;
}

export const statuses = ["placed", "reserved", "charged", "shipped"] as const;
export type Status = (typeof statuses)[number];

export interface Receipt {
  readonly status: Status;
  readonly cents: number;
  readonly tracking: string;
}

let stepsRun = 0;

function counted<Args extends unknown[], Result>(step: (...args: Args) => Result): (...args: Args) => Promise<Result> {
  return async (...args) => {
    stepsRun++;
    return step(...args);
  };
}

export const emptySteps = {
  first: counted((trail: string) => `${trail} reserved`),
  second: counted((trail: string) => `${trail} charged`),
  third: counted((trail: string) => `${trail} shipped`),
};

export const orderSteps = {
  reserve: counted((id: string, lines: readonly Line[]) => ({ reservation: `r-${id}-${lines.length}` })),
  charge: counted((idempotencyKey: string, { cents }: Payment) => ({ charge: idempotencyKey, cents })),
  ship: counted(({ reservation }: Parcel) => ({ tracking: `t-${reservation}` })),
};

export function totalCents(lines: readonly Line[]): number {
  return lines.reduce((sum, line) => sum + line.count * line.cents, 0);
}

/** How many steps this process has run, including those that ran a second time. */
export function countSteps(): number {
  return stepsRun;
}
