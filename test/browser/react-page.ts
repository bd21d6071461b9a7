/** The components of react.test.ts. The test renders them on the server, and bundles them for the page. */
import type { Live } from "maceken/browser";
import { useLive, type UseLiveOptions } from "maceken/react";
import { createElement, type ReactNode, StrictMode, Suspense, use, useLayoutEffect } from "react";

export interface Props {
  readonly live: Live<unknown> | undefined;
  readonly options?: UseLiveOptions<unknown>;
  /** The component suspends until this resolves. */
  readonly gate?: Promise<void>;
}

/** Each different text that React has committed. */
export const committed: string[] = [];
/** The codes of the outages that React has committed. */
export const outages: string[] = [];

function Answer({ live, options, gate }: Props): ReactNode {
  const { value, error, isFresh, isPrevious, outage } = useLive(live, options);
  const words = [JSON.stringify(value), error?.code, isFresh && "fresh", isPrevious && "previous"];
  const text = words.filter(Boolean).join(" ") || "nothing";
  useLayoutEffect(() => {
    if (committed.at(-1) !== text) committed.push(text);
    if (outage !== undefined) outages.push(outage.code);
  });
  if (gate !== undefined) use(gate);
  return text;
}

export function page(props: Props): ReactNode {
  return createElement(StrictMode, null, createElement(Suspense, null, createElement(Answer, props)));
}
