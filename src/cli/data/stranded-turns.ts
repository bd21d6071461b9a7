/** How `maceken archive` and `maceken restore` report turns that have reached an archive, and that it cannot restore. */
import { formatStranded, type Stranded } from "../../archive/stretches.ts";

export interface StrandedTurns {
  readonly name: string;
  /** Null if it is not known. */
  readonly firstTurn: number | null;
  readonly lastTurn: number;
  readonly until: string;
  /** True if objects have been lost. Otherwise an upload or a removal may have been interrupted. */
  readonly isHole: boolean;
  readonly message: string;
}

export function describeStranded(stranded: Stranded): StrandedTurns {
  const { node, firstTurn = null, to, hole } = stranded;
  const until = new Date(to.ms).toISOString();
  return {
    name: node,
    firstTurn,
    lastTurn: to.turn,
    until,
    isHole: hole !== undefined,
    message: formatStranded(stranded),
  };
}
