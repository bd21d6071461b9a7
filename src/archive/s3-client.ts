/**
 * Loads Amazon's S3 client, with the endpoint, region and credentials that Amazon's other tools would use. Gives each
 * request a timeout and each response a size limit: by itself the client would wait for ever and read any amount.
 */
import { Agent as HttpAgent } from "node:http";
import { Agent as HttpsAgent } from "node:https";
import { pipeline, type Readable, Transform } from "node:stream";
import { pathToFileURL } from "node:url";
import type { S3Client, S3ClientConfig } from "@aws-sdk/client-s3";
import { MaceKenError } from "../base/error.ts";
import { clearTimeout, delay, setTimeout, wallMs } from "../base/timers-node.ts";
import { parseRetryAfterMs } from "../codec/retry-after.ts";
import { pathOfPackage } from "../system/packages.ts";

export type S3 = typeof import("@aws-sdk/client-s3");

export interface LoadedS3 {
  readonly s3: S3;
  readonly client: S3Client;
}

export interface ArchiveProxy {
  /** It may contain a password, so messages show only its host. */
  readonly url: URL;
  /** The package for SOCKS, which Node's agents do not speak. */
  readonly pathOfAgent: string | undefined;
}

/**
 * HTTPS_PROXY is not read, because programs have it set for other traffic, and reach their archive directly. Errors: MK_USAGE,
 * MK_PACKAGE_MISSING.
 */
export function proxyOfEnvironment(): ArchiveProxy | undefined {
  const given = process.env["MACEKEN_ARCHIVE_PROXY"];
  if (!given) return undefined;
  if (!/^(?:https?|socks5h?):\/\/[^/]/i.test(given) || !URL.canParse(given) || /%(?![\da-f]{2})/i.test(given))
    throw new MaceKenError("MK_USAGE", "MACEKEN_ARCHIVE_PROXY is not the URL of a proxy", {
      remedy:
        "Write http://HOST:PORT or http://USER:PASSWORD@HOST:PORT. The scheme may also be https, socks5h or socks5. In the login, write % as %25, # as %23, / as %2F and ? as %3F.",
    });
  const url = new URL(given);
  const isSocks = url.protocol.startsWith("socks");
  return { url, pathOfAgent: isSocks ? pathOfPackage("socks-proxy-agent", "a SOCKS proxy") : undefined };
}

async function agentsFor({ url, pathOfAgent }: ArchiveProxy): Promise<{ httpAgent: HttpAgent; httpsAgent: HttpAgent }> {
  if (pathOfAgent === undefined) {
    const options = { proxyEnv: { HTTP_PROXY: url.href, HTTPS_PROXY: url.href }, keepAlive: true };
    return { httpAgent: new HttpAgent(options), httpsAgent: new HttpsAgent(options) };
  }
  const { SocksProxyAgent } = (await import(pathToFileURL(pathOfAgent).href)) as typeof import("socks-proxy-agent");
  const agent = new SocksProxyAgent(url, { keepAlive: true });
  return { httpAgent: agent, httpsAgent: agent };
}

export async function loadS3(path: string, isDirectoryBucket: boolean, proxy?: ArchiveProxy): Promise<LoadedS3> {
  const loaded = (await import(pathToFileURL(path).href)) as S3 & { readonly default?: S3 };
  const s3 = loaded.default ?? loaded;
  const { AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL, AWS_DEFAULT_REGION } = process.env;
  const found: S3Client["config"] & { serviceConfiguredEndpoint?(): Promise<unknown> } = new s3.S3Client({}).config;
  const hasAddress = Boolean(AWS_ENDPOINT_URL_S3 || AWS_ENDPOINT_URL || (await found.serviceConfiguredEndpoint?.()));
  const region = await found.region().catch((error: unknown) => {
    if (!AWS_DEFAULT_REGION && !hasAddress) throw error;
    // Most other stores have no regions, but a signature needs one.
    return AWS_DEFAULT_REGION || "us-east-1";
  });
  const viaProxy = proxy && { requestHandler: await agentsFor(proxy) };
  const options: S3ClientConfig = {
    region,
    followRegionRedirects: true,
    // Stores other than Amazon's rarely have a host name for each bucket, or support the latest checksums.
    forcePathStyle: hasAddress && !isDirectoryBucket,
    requestChecksumCalculation: "WHEN_REQUIRED",
    responseChecksumValidation: "WHEN_REQUIRED",
    // For an upload with "Expect: 100-continue", the SDK may use an agent of its own, which would bypass the proxy.
    // `clientConfig` is for the clients that fetch credentials, such as that of SSO.
    ...(viaProxy && { ...viaProxy, expectContinueHeader: false, clientConfig: viaProxy }),
  };
  return { s3, client: new s3.S3Client(options) };
}

/** The idle timeout of each try of a request. */
export const defaultTimeoutsMs: readonly number[] = [20_000, 40_000, 60_000];
/** Receiving this many bytes resets the timeout. An upload gets one more second for each such amount. */
const stepBytes = 64 * 1024;
/** The size limit of an XML response. A page of a listing has 1,000 names of at most 1,024 bytes. */
const maxTextBytes = 16 * 2 ** 20;
/** The size limits of an object with and without a Content-Length. */
const maxObjectBytes = 2 ** 31;
const maxUnannouncedBytes = 256 * 2 ** 20;

interface Response {
  readonly statusCode: number;
  readonly headers: Record<string, string | undefined>;
  body: Readable;
}

/** One try of a request. */
export class BoundedRequest {
  readonly #controller = new AbortController();
  /** The options to pass to the client's `send`. */
  readonly options: { readonly abortSignal: AbortSignal } = { abortSignal: this.#controller.signal };
  readonly #timer: NodeJS.Timeout;
  readonly #maxPauseMs: number;
  readonly #failed = Promise.withResolvers<never>();
  /** True if the request timed out or was cut off. The client does not retry these failures itself. */
  #mayRepeat = false;

  /**
   * Calls `action`, and retries it with the next of `timeoutsMs` if it times out or is cut off. `sentBytes` is the size
   * of the upload.
   */
  static async run<T>(
    timeoutsMs: readonly number[],
    sentBytes: number,
    action: (request: BoundedRequest) => Promise<T>,
  ): Promise<T> {
    for (let at = 0; ; at++) {
      const request = new BoundedRequest(timeoutsMs[at]! + Math.floor(sentBytes / stepBytes) * 1_000);
      try {
        return await Promise.race([action(request), request.#failed.promise]);
      } catch (error) {
        if (!request.#mayRepeat || at === timeoutsMs.length - 1) throw error;
      } finally {
        clearTimeout(request.#timer);
      }
    }
  }

  private constructor(ms: number) {
    this.#maxPauseMs = 0.9 * ms;
    this.#timer = setTimeout(() => this.#end(`the store has not answered for ${ms / 1_000} s`, true), ms);
  }

  /**
   * Applies the timeout and the size limit to the command's response, and returns the command. `isObject` means that
   * the response is an object's content rather than XML.
   */
  bound<C extends { readonly middlewareStack: object }>(command: C, isObject = false): C {
    type Handler = (args: unknown) => Promise<{ readonly response: Response }>;
    const middleware =
      (next: Handler): Handler =>
      async (args) => {
        const result = await next(args);
        this.#count(result.response, isObject);
        await this.#pauseAsAsked(result.response);
        return result;
      };
    // This step and priority make the middleware the last one before the network.
    const stack = command.middlewareStack as { add(middleware: unknown, options: object): void };
    stack.add(middleware, { step: "deserialize", priority: "low" });
    return command;
  }

  /**
   * Keeps a refusal from the client until its `Retry-After` has passed, within the timeout. The client itself would wait
   * five seconds at most, and does not know all forms of a date.
   */
  async #pauseAsAsked({ statusCode, headers }: Response): Promise<void> {
    if (statusCode !== 429 && statusCode !== 503) return;
    const askedMs = parseRetryAfterMs(headers["retry-after"], wallMs());
    if (askedMs === 0) return;
    delete headers["retry-after"];
    this.#timer.refresh();
    await delay(Math.min(askedMs, this.#maxPauseMs), undefined, { signal: this.#controller.signal });
    this.#timer.refresh();
  }

  #count(response: Response, isObject: boolean): void {
    const announced = Number(response.headers["content-length"] ?? 0);
    const objectLimitBytes = announced > 0 ? maxObjectBytes : maxUnannouncedBytes;
    const maxBytes = isObject && response.statusCode < 300 ? objectLimitBytes : maxTextBytes;
    let bytes = 0;
    const counted = new Transform({
      transform: (piece: Buffer, _, done) => {
        if ((bytes % stepBytes) + piece.length >= stepBytes) this.#timer.refresh();
        bytes += piece.length;
        if (Math.max(bytes, announced) <= maxBytes) return done(null, piece);
        done(this.#end(`an answer of the store has more than ${maxBytes / 2 ** 20} MiB`, false));
      },
    });
    response.body = pipeline(response.body, counted, (error) => {
      if (error) this.#end(`an answer of the store was cut off: ${error.message}`, true);
    });
  }

  #end(why: string, mayRepeat: boolean): Error {
    const error = new Error(why);
    if (this.#controller.signal.aborted) return error;
    this.#mayRepeat = mayRepeat;
    this.#failed.reject(error);
    this.#controller.abort();
    return error;
  }
}
