/**
 * The data that trace-html.ts writes into its page for the page's script, trace-page.ts. Nodes are given by their
 * numbers; -1 is no node.
 */
export interface PageTrace {
  readonly nodes: readonly string[];
  readonly clients: readonly string[];
  readonly circleFrom?: number | undefined;
  readonly criticalAt?: number | undefined;
  readonly what: string;
  /** The number of colours for nodes. */
  readonly colours: number;
  readonly steps: readonly PageStep[];
  readonly ways: readonly PageWay[];
}

export interface PageStep {
  readonly node: number;
  readonly what: string;
  /** How many turns could have happened at this step. */
  readonly of: number;
  readonly from?: number;
  /** The step that sent the message that this one consumed. */
  readonly sentBy?: number | undefined;
  readonly client?: string;
  readonly isCrash?: true;
  readonly threw?: string;
  readonly answered: readonly { readonly client: string; readonly what: string }[];
  readonly changes: readonly string[];
}

/** A message from the step that sent it to the one that consumed it, if any did. */
export interface PageWay {
  readonly from: number;
  readonly to: number;
  readonly what: string;
  readonly sentAt: number;
  readonly consumedAt?: number | undefined;
  readonly isLost?: true;
}
