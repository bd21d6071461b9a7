/**
 * Graceful shutdown with open streams. A framework that gets SIGTERM waits for its open requests, and pages would keep
 * theirs open for ever. So the node listens for the same signals, and ends the streams.
 */

/** Calls `then` first when the program gets a signal that it handles itself, until the returned function is called. */
export function onEndingSignal(then: () => void): () => void {
  // A listener for a signal that the program does not handle would keep that signal from ending the process.
  const signals = (["SIGTERM", "SIGINT"] as const).filter((signal) => process.listenerCount(signal) > 0);
  const forget = (): void => {
    for (const signal of signals) process.off(signal, onSignal);
  };
  const onSignal = (signal: NodeJS.Signals): void => {
    forget();
    then();
    if (process.listenerCount(signal) === 0) process.kill(process.pid, signal);
  };
  for (const signal of signals) process.prependListener(signal, onSignal);
  return forget;
}
