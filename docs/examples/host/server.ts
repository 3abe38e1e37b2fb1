// The network of the example: an HTTP API for clients, and WebSockets between the nodes. It authenticates nobody, so it
// must listen only on loopback.
import { unescape } from "node:querystring";
import * as E from "fp-ts/lib/Either.js";
import * as Json from "fp-ts/lib/Json.js";
import * as O from "fp-ts/lib/Option.js";
import * as raft from "@raftfold/raftfold/core";
import type { Host } from "./logic.ts";
import type { Outcome } from "./requests.ts";

/** Messages to a peer are dropped while its socket has this many unsent bytes. */
const MAX_BUFFERED_BYTES = 10_000_000;

export function portOf(id: number): number {
  return Number(Deno.env.get(`PORT_${id}`) ?? 7100 + id);
}

// ---- Peers ----

const sockets = new Map<number, WebSocket>();

/** Drops the message if the peer is down or slow, because Raft repeats what is lost. */
export function sendToPeer(to: number, json: unknown): void {
  const text = JSON.stringify(json);
  const socket = sockets.get(to);
  if (socket === undefined || socket.readyState === WebSocket.CLOSING || socket.readyState === WebSocket.CLOSED) {
    const newSocket = new WebSocket(`ws://127.0.0.1:${portOf(to)}/raft`);
    newSocket.onopen = () => newSocket.send(text);
    sockets.set(to, newSocket);
  } else if (socket.readyState === WebSocket.OPEN && socket.bufferedAmount < MAX_BUFFERED_BYTES) {
    socket.send(text);
  }
}

function acceptPeer(request: Request, host: Host): Response {
  const { response, socket } = Deno.upgradeWebSocket(request);
  socket.onmessage = ({ data }) => {
    const json = Json.parse(data);
    const isValid = E.isRight(json) && host.receive(json.right);
    if (!isValid) socket.close();
  };
  return response;
}

// ---- Clients ----

/** Handles any request to this node. `pairs` is its state machine. */
export async function handle(request: Request, host: Host, pairs: ReadonlyMap<string, string>): Promise<Response> {
  const { hostname, pathname } = new URL(request.url);
  const [, route, name] = pathname.split("/").map((part) => unescape(part));
  // Web pages can reach loopback too, directly or through a name that they control.
  const isFromWebPage = request.headers.has("origin") || (hostname !== "localhost" && hostname !== "127.0.0.1");
  if (isFromWebPage) return reply(403, "Forbidden");
  if (route === "raft" && request.headers.has("upgrade")) return acceptPeer(request, host);

  const { id, lead } = host.node;
  if (O.isSome(lead) && lead.value !== id) {
    return Response.redirect(`http://127.0.0.1:${portOf(lead.value)}${pathname}`, 307);
  }
  switch (`${request.method} /${route}`) {
    case "GET /kv":
      return await read(host, pairs, name);
    case "POST /kv":
      return await write(host, await request.text());
    case "PUT /members":
      return await changeMember(host, "addNode", name);
    case "DELETE /members":
      return await changeMember(host, "removeNode", name);
    default:
      return reply(404, "NotFound");
  }
}

async function read(host: Host, pairs: ReadonlyMap<string, string>, key: string): Promise<Response> {
  const outcome = await host.read();
  if (outcome !== "OK") return replyWith(outcome);
  const value = pairs.get(key);
  return value === undefined ? reply(404, "NotFound") : reply(200, value);
}

async function write(host: Host, body: string): Promise<Response> {
  const commands = body.split(/\r?\n/).filter((line) => line !== "");
  const isValid = commands.length > 0 && commands.every((command) => command.includes("="));
  if (!isValid) return reply(400, "Expected KEY=VALUE");
  const encoder = new TextEncoder();
  return replyWith(await host.propose(commands.map((command) => raft.proposal(encoder.encode(command)))));
}

async function changeMember(host: Host, type: raft.ChangeType, id: string): Promise<Response> {
  if (!/^[1-9]\d{0,3}$/.test(id)) return reply(404, "NotFound");
  const change = raft.proposeConfChange({ ...raft.NO_CHANGE, changes: [{ type, id: Number(id) }] });
  return replyWith(await host.propose([change]));
}

function replyWith(outcome: Outcome): Response {
  return reply(outcome === "OK" ? 200 : 503, outcome);
}

function reply(status: number, text: string): Response {
  return new Response(`${text}\n`, { status });
}
