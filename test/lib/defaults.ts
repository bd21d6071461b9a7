/** The values of `app({ defaults })` that an app may have. */

export const newestDefaults = "0.9";

export const noDefaults = undefined;
