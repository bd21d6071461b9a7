/** Short text messages over a WebSocket (RFC 6455), for both ends of the test. */
import type { Duplex } from "node:stream";

const finalText = 0x81;
const masked = 0x80;

/** The text has at most 125 bytes. A client must mask its frames, and a mask of zeros leaves the text as it is. */
export function textFrame(text: string, sender: "client" | "server"): Buffer {
  const head = sender === "client" ? [finalText, masked | text.length, 0, 0, 0, 0] : [finalText, text.length];
  return Buffer.concat([Buffer.from(head), Buffer.from(text)]);
}

/** Any other frame, and any error, closes the connection. */
export function onText(socket: Duplex, receive: (text: string) => void): void {
  let unread: Buffer = Buffer.alloc(0);
  for (const event of ["error", "end"]) socket.on(event, () => socket.destroy());
  socket.on("data", (bytes: Buffer) => {
    unread = Buffer.concat([unread, bytes]);
    while (unread.length >= 2) {
      const start = unread[1]! >= masked ? 6 : 2;
      const end = start + (unread[1]! % masked);
      if (unread.length < end) return;
      if (unread[0] === finalText) receive(unread.toString("utf8", start, end));
      else socket.destroy();
      unread = unread.subarray(end);
    }
  });
}
