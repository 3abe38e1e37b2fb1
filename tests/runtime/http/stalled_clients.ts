// Clients that stop at each stage of a connection, and never read or write again.
import { assert, assertStringIncludes } from "@std/assert";
import { Buffer } from "node:buffer";

/** A server to stall at. */
export interface Target {
  readonly address: string;
  /** The CA of its certificate, if it has one. */
  readonly ca: string | undefined;
  /** The path of a streamed reply that is larger than the buffers of a connection. */
  readonly large: string;
  /** The path of a reply that is sent in one piece, and how many of those fill the buffers. */
  readonly small: readonly [path: string, count: number];
  /** Takes the connections. */
  readonly clients: DisposableStack;
}

export type Stall = (target: Target) => Promise<unknown>;

export const HTTP1_STALLS: Readonly<Record<string, Stall>> = {
  "before its first byte": (target) => send({ ...target, ca: undefined }, ""),
  "in the TLS handshake": (target) => send({ ...target, ca: undefined }, target.ca ? "\x16\x03\x01\x02\x00\x01" : "G"),
  "in its headers": (target) => send(target, "GET /status HTTP/1.1\r\nHo"),
  "between requests": (target) => ask(target, head("GET /status"), "200"),
  "in its second request": (target) => ask(target, `${head("GET /status")}GET /sta`, "200"),
  "in a body that was rejected": (target) => ask(target, `${head("PUT /status", LENGTH)}half`, "405"),
  "in a chunked body that was rejected": (target) => ask(target, `${head("PUT /status", CHUNKED)}9\r\nhalf`, "405"),
  "with pipelined replies unread": (target) =>
    ask(target, head(`GET ${target.small[0]}`).repeat(target.small[1]), "200"),
  "in a download": (target) => ask(target, head(`GET ${target.large}`), "200"),
};

/** The monitor has no routes for these. */
export const KV_STALLS: Readonly<Record<string, Stall>> = {
  "in an upload": (target) => send(target, `${head("PUT /raw/default/a", LENGTH)}half`),
  "in a chunked upload": (target) => send(target, `${head("PUT /raw/default/a", CHUNKED)}9\r\nhalf`),
  "in a watch": (target) => ask(target, head("GET /watch"), "200"),
};

export const HTTP2_STALLS: Readonly<Record<string, Stall>> = {
  "in the HTTP/2 preface": (target) => send(target, PREFACE.slice(0, 10), "h2"),
  "between HTTP/2 requests": (target) => askHttp2(target, "GET", "/status"),
  "in an HTTP/2 download": (target) => askHttp2(target, "GET", target.large),
  "in an HTTP/2 watch": (target) => askHttp2(target, "GET", "/watch"),
  "in an HTTP/2 upload": (target) => askHttp2(target, "PUT", "/raw/default/a"),
};

/** Resolves when the server has answered a new client, and has therefore seen the earlier ones. */
export async function settled(target: Target): Promise<void> {
  (await ask(target, head("GET /status"), "200")).close();
}

const [LENGTH, CHUNKED] = ["Content-Length: 9\r\n", "Transfer-Encoding: chunked\r\n"];

function head(request: string, fields = ""): string {
  return `${request} HTTP/1.1\r\nHost: localhost\r\n${fields}\r\n`;
}

async function send({ address, ca, clients }: Target, text: string, protocol = "http/1.1"): Promise<Deno.Conn> {
  const [hostname, port] = address.split(":");
  const at = { hostname, port: Number(port) };
  const client: Deno.Conn = ca === undefined
    ? await Deno.connect(at)
    : await Deno.connectTls({ ...at, caCerts: [ca], alpnProtocols: [protocol] });
  clients.use(client);
  for (let rest: Uint8Array = Buffer.from(text, "latin1"); rest.length > 0;) {
    rest = rest.subarray(await client.write(rest));
  }
  return client;
}

async function ask(target: Target, text: string, status: string): Promise<Deno.Conn> {
  const client = await send(target, text);
  assertStringIncludes((await read(client, "HTTP/1.1 200".length)).toString(), status);
  return client;
}

async function read(client: Deno.Conn, length: number): Promise<Buffer> {
  const bytes = Buffer.alloc(length);
  for (let at = 0; at < length;) {
    const count = await client.read(bytes.subarray(at));
    assert(count !== null, "the server has closed the connection");
    at += count;
  }
  return bytes;
}

const PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
const [HEADERS, SETTINGS] = [1, 4];
const [END_STREAM, END_HEADERS] = [1, 4];

/** Sends a request as in RFC 9113, and reads up to the reply's headers. A `PUT` withholds its body, and gets no reply. */
async function askHttp2(target: Target, method: "GET" | "PUT", path: string): Promise<void> {
  const frame = (type: number, flags: number, stream: number, payload: string): string =>
    String.fromCharCode(0, 0, payload.length, type, flags, 0, 0, 0, stream) + payload;
  const sized = (text: string): string => String.fromCharCode(text.length) + text;
  const fields = Object.entries({ method, scheme: target.ca ? "https" : "http", authority: "localhost", path })
    .map(([name, value]) => `\0${sized(`:${name}`)}${sized(value)}`).join("");
  const request = frame(HEADERS, END_HEADERS | (method === "GET" ? END_STREAM : 0), 1, fields);
  const client = await send(target, PREFACE + frame(SETTINGS, 0, 0, "") + request, "h2");
  for (let type = -1; type !== (method === "GET" ? HEADERS : SETTINGS);) {
    const header = await read(client, 9);
    await read(client, header.readUIntBE(0, 3));
    type = header[3];
  }
}
