// The cluster diagram: nodes on a ring, with their timers, votes, links and messages in flight.
import * as O from "fp-ts/lib/Option.js";
import type { JSX } from "preact";
import type { PeerMessage } from "../../../../../core/message.ts";
import type { Node } from "../../../../../core/node.ts";
import { isRejection } from "../../playground/narrate.ts";
import type { Point } from "../draw_shape.ts";
import { act, cluster, phase, selectedNode } from "./store.ts";

const NODE_RADIUS = 40;
const TIMER_RADIUS = 47;

export function Ring(): JSX.Element {
  const { ids } = cluster.value;
  return (
    <svg class="ring" viewBox="-250 -255 500 480" role="group" aria-label="Cluster">
      {ids.flatMap((a) => ids.filter((b) => a < b).map((b) => <Link key={`${a}-${b}`} a={a} b={b} />))}
      {ids.map((id) => <NodeCircle key={id} node={cluster.value.node(id)} isUp={cluster.value.isUp(id)} />)}
      <Packets />
    </svg>
  );
}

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

function centreOf(id: number): Point {
  const { length } = cluster.value.ids;
  const angle = 2 * Math.PI * (id - 1) / length;
  return { x: 195 * Math.sin(angle), y: (length === 3 ? 30 : 0) - 178 * Math.cos(angle) };
}

// Links and packets are pointer shortcuts. The panels offer the same actions to the keyboard.
function Link({ a, b }: { a: number; b: number }): JSX.Element {
  const from = centreOf(a);
  const to = centreOf(b);
  const isOpen = cluster.value.isConnected(a, b);
  const line = `M${from.x} ${from.y}L${to.x} ${to.y}`;
  return (
    <g
      class={isOpen ? "wire" : "wire broken"}
      aria-hidden="true"
      onClick={() => act([isOpen ? "disconnect" : "connect", a, b])}
    >
      <title>{`${isOpen ? "Break" : "Restore"} the link between nodes ${a} and ${b}`}</title>
      <path class="target" d={line} />
      <path class="line" d={line} />
    </g>
  );
}

function NodeCircle({ node, isUp }: { node: Node; isUp: boolean }): JSX.Element {
  const { id, term, vote } = node;
  const { x, y } = centreOf(id);
  const role = isUp ? node.role : "down";
  const select = (): void => {
    selectedNode.value = id;
  };
  const labelY = y < 0 ? -60 : 70;
  return (
    <g
      class={`server ${role}`}
      transform={`translate(${x} ${y})`}
    >
      <circle
        class="halo"
        r={TIMER_RADIUS + 6}
        role="button"
        tabindex={0}
        aria-label={`Node ${id}, ${role}, term ${term}`}
        aria-pressed={selectedNode.value === id}
        onClick={select}
        onFocus={select}
      />
      <circle class="body" r={NODE_RADIUS} />
      {isUp && node.role !== "leader" ? <Timer node={node} /> : null}
      <text class="id" y="-10">{id}</text>
      <text y="7">{role}</text>
      <text y="23">term {term}</text>
      {role === "follower" && O.isSome(vote) ? <text class="voted" y={labelY}>voted for {vote.value}</text> : null}
      {isUp && node.role === "candidate"
        ? node.configuration.voters.map((voter, i, { length }) => {
          const granted = node.own.find(({ from }) => from === voter)?.granted;
          const x = 15 * (i - (length - 1) / 2);
          return granted === false
            ? <path key={voter} class="refused" d={`M${x - 4} ${labelY - 9}l8 8m0-8-8 8`} />
            : <circle key={voter} class={granted ? "ballot granted" : "ballot"} cx={x} cy={labelY - 5} r="5" />;
        })
        : null}
    </g>
  );
}

/** An arc that shrinks with the time left until the election timeout. */
function Timer({ node: { timeout, electionElapsed } }: { node: Node }): JSX.Element {
  const left = O.isSome(timeout) ? Math.max(0, 1 - (electionElapsed + phase.value) / timeout.value) : 1;
  return (
    <circle
      class="timer"
      r={TIMER_RADIUS}
      pathLength={1}
      stroke-dasharray={`${left} 1`}
      transform="rotate(-90)"
    />
  );
}

function Packets(): JSX.Element {
  const packets = cluster.value.inFlight();
  return (
    <g aria-hidden="true">
      {packets.map(({ id, message, sentAt, dueAt }) => {
        const from = centreOf(message.from);
        const to = centreOf(message.to);
        const length = Math.hypot(to.x - from.x, to.y - from.y);
        const dx = (to.x - from.x) / length;
        const dy = (to.y - from.y) / length;
        const progress = Math.min(1, (cluster.value.now + phase.value - sentAt) / (dueAt - sentAt));
        const margin = TIMER_RADIUS + 12;
        const along = margin + progress * (length - 2 * margin);
        // Packets keep to the right of their link, and those sent together travel side by side.
        const siblings = packets.filter((other) =>
          other.id < id && other.sentAt === sentAt && other.message.from === message.from &&
          other.message.to === message.to
        );
        const aside = 6 + 12 * Math.min(siblings.length, 3);
        return (
          <g
            key={id}
            class="packet"
            transform={`translate(${from.x + dx * along - dy * aside} ${from.y + dy * along + dx * aside})`}
            opacity={cluster.value.isConnected(message.from, message.to) ? 1 : 1 - progress}
            onPointerDown={() => act(["drop", { id }])}
          >
            <title>{`Drop this ${message.type}`}</title>
            <circle r="14" fill="transparent" />
            <PacketSymbol message={message} />
          </g>
        );
      })}
    </g>
  );
}
