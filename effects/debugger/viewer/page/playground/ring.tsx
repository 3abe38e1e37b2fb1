// The cluster diagram: nodes on a ring, with their timers, votes and links. `packets.tsx` adds the messages in flight.
import * as O from "fp-ts/lib/Option.js";
import type { JSX } from "preact";
import type { Candidate, Node } from "../../../../../core/node.ts";
import { act, cluster, phase, selectedNode } from "./store.ts";
import { centreOf, NODE_RADIUS, TIMER_RADIUS } from "./ring_layout.ts";
import { Packets } from "./packets.tsx";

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
      {isUp && node.role === "candidate" ? <Ballots candidate={node} y={labelY} /> : null}
    </g>
  );
}

/** A row with one symbol for each voter: a cross if it has refused, and otherwise a circle that its vote fills. */
function Ballots(
  { candidate: { configuration: { voters }, own: votes }, y }: { candidate: Candidate; y: number },
): JSX.Element {
  return (
    <>
      {voters.map((voter, i) => {
        const granted = votes.find(({ from }) => from === voter)?.granted;
        const x = 15 * (i - (voters.length - 1) / 2);
        return granted === false
          ? <path key={voter} class="refused" d={`M${x - 4} ${y - 9}l8 8m0-8-8 8`} />
          : <circle key={voter} class={granted ? "ballot granted" : "ballot"} cx={x} cy={y - 5} r="5" />;
      })}
    </>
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
