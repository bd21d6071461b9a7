/**
 * `require` of ES modules works in every version of Node that we support, but some versions warn that it is
 * experimental. The warning is suppressed.
 */
export function withoutWarnings<T>(load: () => T): T {
  const emitWarning = process.emitWarning;
  process.emitWarning = () => undefined;
  try {
    return load();
  } finally {
    process.emitWarning = emitWarning;
  }
}
