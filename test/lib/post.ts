/** POST requests with JSON, made without the package's own clients. */

export interface HttpAnswer {
  readonly status: number;
  readonly body: any;
}

/** A body that is a string is sent as it is, so that it can be malformed. */
export function post(url: string, body: unknown = [], headers: object = {}, timeoutMs?: number): Promise<Response> {
  return fetch(url, {
    method: "POST",
    headers: { "content-type": "application/json", ...headers },
    body: typeof body === "string" ? body : JSON.stringify(body),
    signal: timeoutMs === undefined ? null : AbortSignal.timeout(timeoutMs),
  });
}

/** Like `post`, but also reads the answer, which must be JSON. */
export async function postAndRead(...request: Parameters<typeof post>): Promise<HttpAnswer> {
  const response = await post(...request);
  return { status: response.status, body: await response.json() };
}
