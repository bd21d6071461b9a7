/**
 * Goal: no proxy in front of a node understands a request differently from the node. Method: one row for each rule of RFC 9110 and RFC 9112, with the bytes
 * of a request, the statuses that come back, and whether the connection is open afterwards. Each goes over a socket to the node's own parser for plain requests,
 * and again to Node's, which keeps a connection once it has read a GET there. A second request behind the first shows that both end at the same byte.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MaceKenError } from "#maceken/base/error.js";
import { Raw, startEdge } from "./http-harness.ts";

const post = "POST /s/m HTTP/1.1\r\n";
const host = "Host: shop\r\n";
const json = "Content-Type: application/json\r\n";
const body = "Content-Length: 2\r\n\r\n[]";
const chunks = "\r\n2\r\n[]\r\n0\r\n\r\n";
const next = `GET /readyz HTTP/1.1\r\n${host}\r\n`;

/** A request for the message, with a part in place of the usual one. */
const to = (target: string): string => `POST ${target} HTTP/1.1\r\n${host}${json}${body}`;
const version = (text: string): string => `POST /s/m ${text}\r\n${host}${json}${body}`;
const from = (line: string): string => `${post}${line}${json}${body}`;
const sent = (lines: string): string => `${post}${host}${json}${lines}${body}`;
const long = (length: string): string => `${post}${host}${json}Content-Length: ${length}\r\n\r\n[]`;
const coded = (coding: string, first = post): string =>
  `${first}${host}${json}Transfer-Encoding: ${coding}\r\n${chunks}`;
const chunk = (text: string): string => `${post}${host}${json}Transfer-Encoding: chunked\r\n\r\n${text}`;

type Row = readonly [rule: string, request: string, statuses: string, connection: "open" | "closed", head?: RegExp];
const rules: readonly Row[] = [
  // RFC 9112, section 2: messages and their lines
  ["2.2 an empty line in front is ignored", `\r\n${sent("")}`, "200", "open"],
  ["2.2 blanks in front are not", ` ${sent("")}`, "400", "closed", /^date: /im],
  ["2.2 lines that end with LF alone", sent("").replaceAll("\r\n", "\n"), "400", "closed"],
  ["2.2 one that does", sent("X: y\n"), "400", "closed"],
  ["2.2 CR alone", sent("X: a\rb\r\n"), "400", "closed"],
  ["2.2 a blank in front of the first header", `${post} X: y\r\n${host}${json}${body}`, "400", "closed"],
  ["2.3 HTTP/2.0 in text", version("HTTP/2.0"), "505", "closed"],
  ["2.3 HTTP/0.9", version("HTTP/0.9"), "505", "closed"],
  ["2.3 no version", "GET /livez\r\n\r\n", "505", "closed"],
  ["2.3 a version that nobody has defined", version("HTTP/1.10"), "400", "closed"],
  ["2.3 in small letters", version("http/1.1"), "400", "closed"],
  ["2.3 HTTP/1.0 needs no Host, and the connection is closed", `POST /s/m HTTP/1.0\r\n${json}${body}`, "200", "closed"],
  // section 3: method and target
  ["3.1 a method that nobody knows", sent("").replace("POST", "FETCH"), "501", "closed"],
  ["3.1 in small letters it is another one", sent("").replace("POST", "post"), "501", "closed"],
  ["3.1 one that is known, for a message", `DELETE /s/m HTTP/1.1\r\n${host}\r\n`, "405", "open", /^allow: POST\r$/im],
  ["3 a target that is too long", `GET /${"x".repeat(40_000)} HTTP/1.1\r\n${host}\r\n`, "414", "closed"],
  ["3.2 a name in another spelling", to("/%73/%6D"), "404", "open"],
  ["3.2 a fragment", to("/s/m#x"), "400", "closed"],
  ["3.2 a backslash", to("/s\\m"), "400", "closed"],
  ["3.2 steps between folders", to("/x/../s/m"), "400", "closed"],
  ["3.2 also encoded", to("/x/%2e%2E/s/m"), "400", "closed"],
  ["3.2 an empty name", to("//s/m"), "404", "open"],
  ["3.2 a slash in a name", to("/s%2fm"), "404", "open"],
  ["3.2 characters that no target has", to("/s/\xfc"), "400", "closed"],
  ["3.2 several blanks are one", version(" HTTP/1.1"), "200", "open"],
  ["3.2 a tab is none", to("/s/m").replace(" /", "\t/"), "400", "closed"],
  ["3.2.1 a target without a slash", to("s/m"), "400", "closed"],
  ["3.2.2 the absolute form", to("http://other:80/s/m"), "200", "open"],
  ["3.2.2 its path begins behind the host", to("http://other?/s/m"), "404", "open"],
  ["3.2.2 with a user", to("http://ann@other/s/m"), "400", "closed"],
  ["3.2.2 for another protocol", to("ftp://other/s/m"), "400", "closed"],
  ["3.2.2 for TLS, without TLS (RFC 9110, 7.4)", to("https://other/s/m"), "421", "closed"],
  ["3.2.3 the authority form is for CONNECT", to("other:80"), "400", "closed"],
  ["3.2.3 and CONNECT is for proxies", `CONNECT other:80 HTTP/1.1\r\n${host}\r\n`, "501", "closed"],
  [
    "3.2.4 the asterisk form",
    `OPTIONS * HTTP/1.1\r\n${host}\r\n`,
    "200",
    "open",
    /^allow: GET, HEAD, OPTIONS, POST\r$/im,
  ],
  ["3.2.4 is for OPTIONS", `GET * HTTP/1.1\r\n${host}\r\n`, "400", "closed"],
  // section 3.2: Host
  ["3.2 no Host", from(""), "400", "closed", /^date: /im],
  ["3.2 no Host, for a message that reads", "GET /s/m HTTP/1.1\r\n\r\n", "400", "closed"],
  ["3.2 a probe needs none", "GET /livez HTTP/1.1\r\n\r\n", "200", "open"],
  ["3.2 two Hosts", from("Host: a\r\nHost: b\r\n"), "400", "closed"],
  ["3.2 the same one twice", from("Host: a\r\nhost: a\r\n"), "400", "closed"],
  ...[
    "a b",
    "a\tb",
    "u:p@h",
    "h:99999",
    "h:8o",
    "a/b",
    "a?b",
    "a#b",
    "a\\b",
    "a,b/",
    "[::1",
    "1.2.3.4.5",
    "\xe9",
    "",
  ].map((name): Row => [`3.2 the Host ${JSON.stringify(name)}`, from(`Host: ${name}\r\n`), "400", "closed"]),
  ...["a", "a:80", "a:", "A.example", "a_b", "127.0.0.1", "[::1]:80"].map(
    (name): Row => [`3.2 the Host ${name}`, from(`Host: ${name}\r\n`), "200", "open"],
  ),
  // section 5: headers
  ["5.1 a blank in front of the colon", sent("X : y\r\n"), "400", "closed"],
  ["5.1 no name", sent(": y\r\n"), "400", "closed"],
  ["5.1 no colon", sent("X\r\n"), "400", "closed"],
  ["5.1 a name with a character that names do not have", sent("X@: y\r\n"), "400", "closed"],
  ["5.2 a line that goes on in the next one", sent("X: a\r\n b\r\n"), "400", "closed"],
  ...["\0", "\x01", "\x7f"].map(
    (control): Row => [
      `5.5 ${JSON.stringify(control)} in a value (RFC 9110)`,
      sent(`X: a${control}b\r\n`),
      "400",
      "closed",
    ],
  ),
  ["5.4 headers that are too long (RFC 6585, 5)", sent(`X: ${"y".repeat(40_000)}\r\n`), "431", "closed"],
  ["5.4 too many headers", sent("X-Header: y\r\n".repeat(4_000)), "431", "closed"],
  ["5.4 none is overlooked behind many", `${post}${"a:\r\n".repeat(2_100)}${host}${json}${body}`, "200", "open"],
  ...[
    "Content-Type: text/plain",
    "Authorization: a\r\nAuthorization: b",
    "Idempotency-Key: a\r\nIdempotency-Key: a",
  ].map((lines): Row => [`5.3 twice: ${lines.slice(0, 13)} (RFC 9110)`, sent(`${lines}\r\n`), "400", "closed"]),
  // section 6: where the body ends
  ["6.1 chunks", coded("chunked"), "200", "open"],
  ["6.1 names of codings have no case", coded("Chunked"), "200", "open"],
  ["6.1 a coding that is not supported", coded("gzip, chunked"), "501", "closed"],
  ["6.1 in a line of its own", coded("gzip\r\nTransfer-Encoding: chunked"), "501", "closed"],
  ...[
    "gzip",
    "identity",
    "chunked, gzip",
    "chunked, chunked",
    "chunked\r\nTransfer-Encoding: chunked",
    "",
    "xchunked",
  ].map((coding): Row => [`6.3 the end is unknown: ${JSON.stringify(coding)}`, coded(coding), "400", "closed"]),
  ["6.1 with a length as well", sent("Transfer-Encoding: chunked\r\n"), "400", "closed"],
  ["6.1 in HTTP/1.0", coded("chunked", "POST /s/m HTTP/1.0\r\nConnection: keep-alive\r\n"), "400", "closed"],
  ["6.2 a length with zeros in front", long("02"), "200", "open"],
  ...["+2", "-2", "0x2", "2,2", "2, 2", "2 2", "2.0", "", "9".repeat(30)].map(
    (length): Row => [`6.2 the length ${JSON.stringify(length)}`, long(length), "400", "closed"],
  ),
  ["6.3 two lengths", long("2\r\nContent-Length: 3"), "400", "closed"],
  ["6.3 neither: there is no body", `${post}${host}${json}\r\n`, "400", "open"],
  ["6.3 a GET may have a body", `GET /livez HTTP/1.1\r\n${host}${body}`, "200", "open"],
  // section 7: chunks
  ["7.1.1 extensions and trailers", chunk('2;a="b;c"\r\n[]\r\n0\r\nX: y\r\n\r\n'), "200", "open"],
  ...["+2\r\n[]", "0x2\r\n[]", " 2\r\n[]", "2\n[]", "2;a\n[]", "2\r\n[]x", "10000000000000002\r\n[]"].map(
    (first): Row => [`7.1 the chunk ${JSON.stringify(first)}`, chunk(`${first}\r\n0\r\n\r\n`), "400", "closed"],
  ),
  // section 9: connections
  ["9.6 what follows the last request is not read", sent("Connection: close\r\n"), "200", "closed"],
  ["9.8 no change of protocol", sent("Connection: Upgrade\r\nUpgrade: h2c\r\n"), "200", "open"],
  // RFC 9110
  ["10.1.1 the body is asked for when it is read", sent("Expect: 100-continue\r\n"), "100 200", "open"],
  [
    "10.1.1 not if there is no such message",
    to("/s/none").replace(json, `${json}Expect: 100-continue\r\n`),
    "404",
    "closed",
  ],
  ["10.1.1 nor without a user", sent("X-User: nobody\r\nExpect: 100-continue\r\n"), "401", "closed"],
  [
    "10.1.1 nor for another type",
    sent("Expect: 100-continue\r\n").replace("application/json", "text/plain"),
    "415",
    "closed",
  ],
  ["10.1.1 HTTP/1.0 does not know it", version("HTTP/1.0").replace(json, `${json}Expect: x\r\n`), "200", "closed"],
  ["15.5.18 another expectation", sent("Expect: tea\r\n"), "417", "closed", /MK_HTTP_BAD_REQUEST/],
  ["15.5.18 beside the known one", sent("Expect: tea, 100-continue\r\n"), "417", "closed"],
  ["15.5.2 a refusal says how to log in", sent("X-User: nobody\r\n"), "401", "open", /^www-authenticate: Bearer\r$/im],
  ["15.5.2 also the program's own", sent("X-User: old\r\n"), "401", "open", /^www-authenticate: Bearer\r$/im],
  ["15.5.16 a compressed body", sent("Content-Encoding: gzip\r\n"), "415", "open", /^accept-encoding: identity\r$/im],
  [
    "15.5.16 another type",
    sent("").replace("application/json", "text/plain"),
    "415",
    "open",
    /^accept: application\/json\r$/im,
  ],
  ["8.4 a body that is not", sent("Content-Encoding: Identity\r\n"), "200", "open"],
  [
    "9.3.2 HEAD has the length of GET, and no body",
    `HEAD /livez HTTP/1.1\r\n${host}\r\n`,
    "200",
    "open",
    /^content-length: 3\r$/im,
  ],
];

const edge = await startEdge(undefined, {
  missing: ({ method }) =>
    method === "none" ? new MaceKenError("MK_METHOD_UNKNOWN", "s has no message none") : undefined,
  http: {
    authenticate({ headers }) {
      const user = headers.get("x-user") ?? "ann";
      return user === "old" ? new Response("renew it", { status: 401 }) : user === "nobody" ? undefined : user;
    },
  },
});

/** The statuses of all answers that come back, the last one for `next` if the connection is still open. */
async function answersTo(
  request: string,
  isForNode: boolean,
): Promise<{ statuses: string; connection: "open" | "closed"; received: string }> {
  const raw = new Raw(edge.port);
  if (isForNode) {
    await raw.send(next).until("ready\n");
    raw.received = "";
  }
  raw.send(Buffer.from(request, "latin1"));
  const isOver = (): boolean => raw.socket.readableEnded || raw.socket.destroyed;
  while (!/HTTP\/1\.1 [2-5]/.test(raw.received) && !isOver()) await new Promise(setImmediate);
  raw.send(next);
  while (!raw.received.endsWith("ready\n") && !isOver()) await new Promise(setImmediate);
  raw.socket.destroy();
  const statuses = Array.from(raw.received.matchAll(/HTTP\/1\.1 (\d+)/g), ([, status]) => status);
  const isOpen = raw.received.endsWith("ready\n") && statuses.length > 1;
  if (isOpen) statuses.pop();
  return { statuses: statuses.join(" "), connection: isOpen ? "open" : "closed", received: raw.received };
}

for (const reader of ["the node's parser for plain requests", "Node's parser"])
  test(`${reader}: each rule has its answer`, async (t) => {
    for (const [rule, request, statuses, connection, head = /^date: /im] of rules)
      await t.test(rule, async () => {
        const answers = await answersTo(request, reader === "Node's parser");
        assert.deepEqual([answers.statuses, answers.connection], [statuses, connection], answers.received);
        assert.match(answers.received, head);
      });
  });
