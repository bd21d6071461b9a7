/** Names a pause of effects, and the command that ends it. */
import { shellWord } from "../../base/visible-text.ts";

export interface OperatorPause {
  /** As people write it: `orgs/acme`. Absent if the pause is for everybody. */
  readonly owner?: string | undefined;
  /** Null for all effects. */
  readonly effect: string | null;
}

export function formatPause({ owner, effect }: OperatorPause): string {
  return `${effect ?? "every effect"}${owner === undefined ? "" : ` of ${owner}`}`;
}

/** `location`: the words that name the node on the command line. */
export function resumeCommand({ owner, effect }: OperatorPause, location = "DIR"): string {
  const whose = owner === undefined ? "" : ` --owner${owner.startsWith("-") ? "=" : " "}${shellWord(owner)}`;
  return `maceken effects resume ${location} ${effect === null ? "--all" : shellWord(effect)}${whose}`;
}
