// The sending end of a WebSocket (RFC 6455), for loopback. Deno's own client cannot turn Nagle's algorithm off, so a message
// that follows another would often wait 40 ms for the peer's TCP acknowledgement. A package such as `ws` works too.
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import { connect } from "node:net";

export interface Sender {
  send(text: string): void;
  close(): void;
  readonly isClosed: boolean;
  /** The bytes that are not sent yet. */
  readonly bufferedAmount: number;
}

/** Messages wait until the server has accepted the connection. If it refuses, or sends a frame, the socket closes. */
export function openSender(port: number, path: string): Sender {
  const socket = connect({ host: "127.0.0.1", port, noDelay: true }).on("error", () => {});
  const request = [
    `GET ${path} HTTP/1.1`,
    `Host: 127.0.0.1:${port}`,
    "Connection: Upgrade",
    "Upgrade: websocket",
    "Sec-WebSocket-Version: 13",
    `Sec-WebSocket-Key: ${randomBytes(16).toString("base64")}`,
  ];
  socket.write(`${request.join("\r\n")}\r\n\r\n`);
  socket.cork();
  let response = "";
  socket.setEncoding("latin1").on("data", (text) => {
    const end = (response += text).indexOf("\r\n\r\n");
    if (end < 0) return;
    if (response.startsWith("HTTP/1.1 101") && end + 4 === response.length) socket.uncork();
    else socket.destroy();
  });
  return {
    send: (text) => void socket.write(frameOf(text)),
    close: () => void socket.destroy(),
    get isClosed(): boolean {
      return !socket.writable;
    },
    get bufferedAmount(): number {
      return socket.writableLength;
    },
  };
}

/** A text frame. Its mask is zero, because masks only protect proxies from scripts in browsers. */
function frameOf(text: string): Buffer {
  const length = Buffer.byteLength(text);
  const [lengthCode, lengthBytes] = length < 126 ? [length, 0] : length < 2 ** 16 ? [126, 2] : [127, 8];
  const headerBytes = 2 + lengthBytes + 4;
  const frame = Buffer.allocUnsafe(headerBytes + length).fill(0, 0, headerBytes);
  frame.set([0x81, 0x80 | lengthCode]);
  if (lengthBytes === 2) frame.writeUInt16BE(length, 2);
  if (lengthBytes === 8) frame.writeBigUInt64BE(BigInt(length), 2);
  frame.write(text, headerBytes);
  return frame;
}
