// A process whose job sends a fenced write to stdout every few milliseconds. Its argument is its options as JSON.
import { systemClock, wait } from "../../../effects/base/clock/clock.ts";
import type { ClusterMember } from "../../../mod.ts";
import { runOnLeader } from "../../../effects/embedded/replicate/run_on_leader.ts";

export interface FencedWrite {
  readonly id: number;
  readonly fence: number;
  readonly date: number;
  /** The date since which the writer has been connected to every member. */
  readonly connectedSince: number | null;
}

const options = JSON.parse(Deno.args[0]);
const starting: Promise<ClusterMember> = runOnLeader(options, async (signal, fence) => {
  const { node } = await starting;
  let connectedSince: number | null = null;
  while (!signal.aborted) {
    const date = Date.now();
    if (node.status().members.every(({ connected, id }) => connected || id === node.id)) connectedSince ??= date;
    else connectedSince = null;
    console.log(JSON.stringify({ id: options.id, fence, date, connectedSince } satisfies FencedWrite));
    await wait(5, systemClock, signal);
  }
});
