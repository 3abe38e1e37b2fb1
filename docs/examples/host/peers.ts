// The network between the nodes of the example: JSON over WebSockets on loopback.
import * as E from "fp-ts/lib/Either.js";
import * as Json from "fp-ts/lib/Json.js";
import type { RunningHost } from "@raftfold/raftfold/host";

/** Messages to a peer are dropped while its socket has this many unsent bytes. */
const MAX_BUFFERED_BYTES = 10_000_000;

export function portOf(id: number): number {
  return Number(Deno.env.get(`PORT_${id}`) ?? 7100 + id);
}

/** Deno would send even WebSockets on loopback to HTTP_PROXY, where they would fail without an error. */
export function bypassProxy(): void {
  const names = ["NO_PROXY", "no_proxy"];
  if (names.some((variable) => Deno.permissions.querySync({ name: "env", variable }).state !== "granted")) return;
  const hosts = names.map((name) => Deno.env.get(name)).find(Boolean) ?? "";
  if (hosts !== "*") Deno.env.set("NO_PROXY", `127.0.0.1,${hosts}`);
}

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

export function acceptPeer(request: Request, host: Pick<RunningHost, "receive">): Response {
  const { response, socket } = Deno.upgradeWebSocket(request);
  socket.onmessage = ({ data }) => {
    const json = Json.parse(data);
    const isValid = E.isRight(json) && host.receive(json.right);
    if (!isValid) socket.close();
  };
  return response;
}
