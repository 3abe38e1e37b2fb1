// The network between the nodes of the example: JSON over WebSockets on loopback.
import * as E from "fp-ts/lib/Either.js";
import * as Json from "fp-ts/lib/Json.js";
import type { RunningHost } from "@raftfold/raftfold/host";
import { openSender, type Sender } from "./web_socket.ts";

/** Messages to a peer are dropped while its socket has this many unsent bytes. */
const MAX_BUFFERED_BYTES = 10_000_000;
/** A connection is replaced if its peer has sent nothing for this long after a message. */
const MAX_SILENCE_MS = 5_000;

export function portOf(id: number): number {
  return Number(Deno.env.get(`PORT_${id}`) ?? 7100 + id);
}

interface Connection {
  readonly socket: Sender;
  readonly createdAt: number;
  /** When the first message was sent since the peer was last heard. */
  waitingSince: number | null;
}

const connections = new Map<number, Connection>();

/** Drops the message if the peer is down or slow, because Raft repeats what is lost. */
export function sendToPeer(to: number, json: unknown): void {
  const text = JSON.stringify(json);
  const connection = connections.get(to);
  if (connection === undefined || isDead(connection)) {
    connection?.socket.close();
    connections.set(to, connect(to, text));
    return;
  }
  const { socket } = connection;
  connection.waitingSince ??= performance.now();
  if (socket.bufferedAmount < MAX_BUFFERED_BYTES) socket.send(text);
}

function connect(to: number, firstText: string): Connection {
  const socket = openSender(portOf(to), "/raft");
  socket.send(firstText);
  return { socket, createdAt: performance.now(), waitingSince: performance.now() };
}

/** If a peer's machine vanishes or a firewall forgets the connection, TCP takes many minutes to notice. */
function isDead({ socket, waitingSince }: Connection): boolean {
  const isSilent = waitingSince !== null && performance.now() - waitingSince > MAX_SILENCE_MS;
  return isSilent || socket.isClosed;
}

export function acceptPeer(request: Request, host: Pick<RunningHost, "receive">): Response {
  const { response, socket } = Deno.upgradeWebSocket(request, { idleTimeout: 0 }); // the sender answers no pings
  let isNew = true;
  socket.onmessage = ({ data }) => {
    const json = Json.parse(data);
    if (E.isLeft(json) || !host.receive(json.right)) return socket.close();
    heardFrom(Object(json.right).from, isNew);
    isNew = false;
  };
  return response;
}

/** Each direction has its own connection. A peer may have replaced its connection because ours has fallen silent. */
function heardFrom(peer: number, isNewConnection: boolean): void {
  const connection = connections.get(peer);
  if (connection === undefined) return;
  connection.waitingSince = null;
  if (isNewConnection && performance.now() - connection.createdAt > MAX_SILENCE_MS) connection.socket.close();
}
