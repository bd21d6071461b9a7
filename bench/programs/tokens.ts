/** What the processes of `npm run bench -- streams` agree on. */
export const token = "tea ";
/** The time between two tokens of one answer. */
export const tokenMs = 20;

/** The system's monotonic clock, which all processes share. */
export const sharedClockMs = (): number => Number(process.hrtime.bigint()) / 1e6;
