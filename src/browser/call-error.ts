/** The error that a page gets. MaceKenError would bring the texts of all codes into the page. */

/**
 * A call or a live query has failed. Unless `certainlyDidNotRun` is true, a call may have run.
 * @example
 * const isRejection = (error: unknown) =>
 *   error instanceof CallError && error.code === "REJECTED";
 */
export class CallError extends Error {
  /** Always "CallError". */
  override readonly name = "CallError";
  /** For a Rejection, the `code` in its details or else "REJECTED"; otherwise one of MaceKen's codes. */
  declare readonly code: string;
  /** The HTTP status; 0 if no answer has come. */
  declare readonly status: number;
  /** What the handler has passed to its Rejection, as JSON. */
  declare readonly details: unknown;
  /** What to do about it, if the node has said so. */
  declare readonly remedy: string | undefined;
  /** True if the call has changed nothing and never will. False if any of its tries may have run, and for a Rejection. */
  declare readonly certainlyDidNotRun: boolean;

  constructor(
    status: number,
    told: { readonly code?: string; readonly message?: string; readonly remedy?: string } | null,
    certainlyDidNotRun = false,
  ) {
    super(`HTTP status ${status}`);
    // A server in front of the node refuses a body, a URL or a head that is too long without a code of ours.
    const other = /413|414|431/.test(`${status}`) ? "MK_TOO_LARGE" : "MK_CLIENT_UNREACHABLE";
    const code = status === 401 || status === 403 ? "MK_UNAUTHENTICATED" : other;
    Object.assign(this, { code }, told, { status, certainlyDidNotRun });
  }
}
