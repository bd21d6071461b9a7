/** A small S3 on loopback: objects in memory, lists of at most three, and now and then an answer that asks to try again. Knows no credentials. */
import { createHash } from "node:crypto";
import { createServer, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";

const pageLength = 3;
const escaped = (text: string): string => text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");

/** Replaces all that this process knows of AWS, so that a client looks for nothing anywhere else. */
export function useS3(url: string): void {
  for (const name of Object.keys(process.env)) if (name.startsWith("AWS_")) delete process.env[name];
  Object.assign(process.env, {
    AWS_ENDPOINT_URL_S3: url,
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_CONFIG_FILE: "/dev/null",
    AWS_SHARED_CREDENTIALS_FILE: "/dev/null",
    AWS_REGION: "us-east-1",
    AWS_ACCESS_KEY_ID: "S3RVER",
    AWS_SECRET_ACCESS_KEY: "S3RVER",
  });
}

export class S3Server {
  readonly objects = new Map<string, Buffer>();
  requests = 0;
  /** For which the last request was signed. */
  region = "";
  /** As with Object Lock: an object needs a checksum, and deleting it leaves a marker. */
  isLocked = false;
  /** Takes the place of the server if it returns something other than undefined or false. */
  instead: (response: ServerResponse) => unknown = () => false;
  readonly #server: Server;

  private constructor() {
    this.#server = createServer((request, response) => {
      const pieces: Buffer[] = [];
      request.on("data", (piece: Buffer) => pieces.push(piece));
      request.on("end", () => {
        this.requests++;
        this.region = request.headers.authorization?.split("/")[2] ?? "";
        if (this.instead(response)) return;
        const sent = Buffer.concat(pieces);
        const isChecked = request.headers["content-md5"] === createHash("md5").update(sent).digest("base64");
        if (this.isLocked && request.method === "PUT" && !isChecked)
          return void response.writeHead(400).end("<Error><Code>InvalidRequest</Code></Error>");
        if (this.isLocked && request.method === "DELETE") response.setHeader("x-amz-delete-marker", "true");
        const [status, body] = this.#answer(request.method!, request.url!, sent);
        response.writeHead(status, { "content-type": "application/xml" }).end(body);
      });
    });
  }

  static async start(): Promise<S3Server> {
    const server = new S3Server();
    await new Promise<void>((done) => server.#server.listen(0, "127.0.0.1", done));
    return server;
  }

  get url(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  stop(): void {
    this.#server.closeAllConnections();
    this.#server.close();
  }

  #answer(method: string, url: string, body: Buffer): [status: number, body: string | Buffer] {
    if (this.requests % 20 === 0) return [500, "<Error><Code>InternalError</Code></Error>"];
    const { pathname, searchParams } = new URL(url, this.url);
    const key = decodeURIComponent(pathname.replace(/^\/[^/]*\/*/, ""));
    const isDirectory = pathname.includes("--x-s3");
    if (!pathname.startsWith("/bucket")) return [404, "<Error><Code>NoSuchBucket</Code></Error>"];
    if (method === "PUT") this.objects.set(key, body);
    else if (method === "DELETE") this.objects.delete(key);
    else if (isDirectory && (searchParams.has("start-after") || /[^/]$/.test(searchParams.get("prefix") ?? "")))
      return [400, "<Error><Code>InvalidRequest</Code></Error>"];
    else if (searchParams.has("list-type")) return [200, this.#list(searchParams, isDirectory)];
    else return this.objects.has(key) ? [200, this.objects.get(key)!] : [404, "<Error><Code>NoSuchKey</Code></Error>"];
    return [method === "DELETE" ? 204 : 200, ""];
  }

  #list(query: URLSearchParams, isUnordered: boolean): string {
    const prefix = query.get("prefix") ?? "";
    const delimiter = query.get("delimiter");
    const after = query.get("continuation-token") ?? query.get("start-after") ?? "";
    const entries = new Map<string, string>();
    for (const key of [...this.objects.keys()].sort()) {
      const end = delimiter === null ? -1 : key.indexOf(delimiter, prefix.length);
      const name = end < 0 ? key : key.slice(0, end + 1);
      if (!key.startsWith(prefix) || name <= after) continue;
      const inner = `<Key>${escaped(key)}</Key><Size>${this.objects.get(key)!.length}</Size>`;
      entries.set(
        name,
        end < 0
          ? `<Contents>${inner}</Contents>`
          : `<CommonPrefixes><Prefix>${escaped(name)}</Prefix></CommonPrefixes>`,
      );
    }
    const page = [...entries].slice(0, pageLength);
    const next =
      page.length < entries.size
        ? `<IsTruncated>true</IsTruncated><NextContinuationToken>${escaped(page.at(-1)![0])}</NextContinuationToken>`
        : "<IsTruncated>false</IsTruncated>";
    if (isUnordered) page.reverse();
    return `<ListBucketResult>${next}${page.map(([, entry]) => entry).join("")}</ListBucketResult>`;
  }
}
