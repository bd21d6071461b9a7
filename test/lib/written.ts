/** The bytes that a function writes: frames and payloads made by hand. */
import { Writer } from "#maceken/codec/writer.js";
import { frameType, protocolVersion, writeHello, type Hello } from "#maceken/protocol/frame.js";

export function written(fill: (writer: Writer) => void): Uint8Array {
  const writer = new Writer();
  fill(writer);
  return writer.copy();
}

/** The greeting of a peer that has sent and received nothing, unless `hello` says otherwise. */
export function helloFrame(
  hello: Pick<Hello, "node" | "incarnation" | "knownIncarnation"> & Partial<Hello>,
): Uint8Array {
  const marks = { received: 0, consumed: 0, released: 0, acknowledged: 0 };
  return written((writer) =>
    writeHello(writer, { version: protocolVersion, ...marks, maxMessageBytes: 1 << 24, ...hello }),
  );
}

export function messageFrame(number: number, payload: Uint8Array): Uint8Array {
  return written((writer) => {
    writer.u8(frameType.message);
    writer.uint(number);
    writer.raw(payload);
  });
}

/** The payload of a request, with arguments that are encoded already. `call` is 0 if nobody waits for the answer. */
export function requestPayload(service: string, method: string, args: Uint8Array, call: number): Uint8Array {
  return written((writer) => {
    writer.u8(1);
    writer.uint(call);
    writer.string(service);
    writer.string(method);
    writer.raw(args);
  });
}
