/**
 * Shows the progress of a command that may take long in one line, which is rewritten in place on a terminal. Elsewhere, as
 * in CI, a new line is printed twice a minute.
 */

export interface ProgressLine {
  /** `seconds`: since the beginning. May be called as often as you like. */
  show(seconds: number, text: string): void;
  clear(): void;
}

const betweenRewritesSeconds = 0.1;
const betweenLinesSeconds = 30;

export function progressLine(stream: NodeJS.WriteStream): ProgressLine {
  const { isTTY } = stream;
  const betweenSeconds = isTTY ? betweenRewritesSeconds : betweenLinesSeconds;
  let nextAt = betweenSeconds;
  let isShown = false;
  return {
    show(seconds, text) {
      if (seconds < nextAt) return;
      nextAt = seconds + betweenSeconds;
      isShown = true;
      // The line must be shorter than the terminal is wide, because a line that wraps cannot be rewritten in place.
      // Some terminals do not report their width.
      stream.write(
        isTTY ? `\r${text.slice(0, (stream.columns || 80) - 1)}\x1b[K` : `${Math.round(seconds)} s: ${text}\n`,
      );
    },
    clear() {
      if (isTTY && isShown) stream.write("\r\x1b[K");
    },
  };
}
