/** A heuristic for group commit: the size of a read from a peer tells whether waiting for more frames is worthwhile. */

/** A shorter read means that the socket is drained, so do not wait for more before flushing. */
const shortReadFrames = 32;
const shortReadBytes = 12 * 1024;

/**
 * Whether more frames are probably on their way: the read filled what the system reads at a time (16 KiB with TLS), or
 * it brought many messages.
 */
export function isLongRead(frames: readonly Uint8Array[]): boolean {
  if (frames.length >= shortReadFrames) return true;
  let bytes = 0;
  for (const frame of frames) bytes += frame.length;
  return bytes >= shortReadBytes;
}
