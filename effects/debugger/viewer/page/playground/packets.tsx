// Draws the messages in flight on the cluster diagram. A click on a packet drops it.
import type { JSX } from "preact";
import type { PeerMessage } from "../../../../../core/message.ts";
import { isRejection } from "../../playground/narrate_input.ts";
import type { Point } from "../draw_shape.ts";
import { act, cluster, phase } from "./store.ts";
import { centreOf, TIMER_RADIUS } from "./ring_layout.ts";

/** A message's symbol, centred on the origin. Requests are filled and responses are outlined. */
export function PacketSymbol({ message }: { message: PeerMessage }): JSX.Element {
  const { type } = message;
  const isResponse = type.endsWith("Response");
  const kind = type.includes("Vote") ? "vote" : type.startsWith("Heartbeat") ? "heartbeat" : "append";
  const label = isResponse
    ? <path d={isRejection(message) ? "M-4-4 4 4M4-4-4 4" : "M-5 0-1 4 5-4"} />
    : <text y="4">{"entries" in message ? message.entries.length : "?"}</text>;
  return (
    <g class={`symbol ${isRejection(message) ? "rejection" : kind} ${isResponse ? "response" : ""}`}>
      <circle r={kind === "heartbeat" ? 5 : 10} />
      {kind === "heartbeat" ? null : label}
    </g>
  );
}

type Packet = ReturnType<typeof cluster.value.inFlight>[number];

export function Packets(): JSX.Element {
  const packets = cluster.value.inFlight();
  return (
    <g aria-hidden="true">
      {packets.map((packet) => <MovingPacket key={packet.id} packet={packet} column={columnOf(packet, packets)} />)}
    </g>
  );
}

/** Packets that were sent together on one link travel side by side, in up to four columns. */
function columnOf({ id, message: { from, to }, sentAt }: Packet, packets: readonly Packet[]): number {
  const onLink = packets.filter(({ message }) => message.from === from && message.to === to);
  return Math.min(onLink.filter((other) => other.id < id && other.sentAt === sentAt).length, 3);
}

function MovingPacket(
  { column, packet: { dueAt, id, message, sentAt } }: { column: number; packet: Packet },
): JSX.Element {
  const progress = Math.min(1, (cluster.value.now + phase.value - sentAt) / (dueAt - sentAt));
  const { x, y } = pointBetween(centreOf(message.from), centreOf(message.to), progress, 6 + 12 * column);
  return (
    <g
      class="packet"
      transform={`translate(${x} ${y})`}
      opacity={cluster.value.isConnected(message.from, message.to) ? 1 : 1 - progress}
      onPointerDown={() => act(["drop", { id }])}
    >
      <title>{`Drop this ${message.type}`}</title>
      <circle r="14" fill="transparent" />
      <PacketSymbol message={message} />
    </g>
  );
}

/** A point on the way from the edge of one node to the edge of another, `aside` units to the right of their link. */
function pointBetween(from: Point, to: Point, progress: number, aside: number): Point {
  const length = Math.hypot(to.x - from.x, to.y - from.y);
  const dx = (to.x - from.x) / length;
  const dy = (to.y - from.y) / length;
  const margin = TIMER_RADIUS + 12;
  const along = margin + progress * (length - 2 * margin);
  return { x: from.x + dx * along - dy * aside, y: from.y + dy * along + dx * aside };
}
