// Polls members before a requested move of leadership. These probes are separate from the periodic ones, so that they do
// not distort the measurements of the links.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../../core/entry.ts";
import { promptMs } from "../../../../core/leadership/contact.ts";
import type { Poll, PollAnswer } from "../../../../core/leadership/view.ts";
import { withAnySignal } from "../../../base/abortable.ts";
import { wait } from "../../../base/clock/clock.ts";
import type { RequestOptions } from "../contract/raft_node.ts";
import type { PeerAdmission } from "../peers/admission.ts";
import type { PeerProbes } from "../peers/peer_probes.ts";
import type { PeerClient } from "../peers/peer_rpc.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";

export interface PollParts extends NodeContext {
  readonly cluster: PeerAdmission;
  readonly probes: PeerProbes;
  readonly rpc: PeerClient;
}

/** Probes `members` in rounds until `decide` has a verdict. None if the request times out or is aborted before that. */
export async function poll<A>(
  parts: PollParts,
  members: () => readonly NodeId[],
  options: RequestOptions,
  decide: (poll: Poll) => Option<A>,
): Promise<Option<A>> {
  const { clock, probes: { timing }, settings, signal } = parts;
  const roundMs = Math.min(timing.tickMs, promptMs(timing));
  const startedAt = clock.now();
  const timeoutMs = deadlineOf(clock, options, settings.requestTimeoutMs) - startedAt;
  const answers = new Map<NodeId, PollAnswer>();
  let answered = new AbortController();
  const record = async (id: NodeId): Promise<void> => {
    const answer = await probe(parts, id);
    if (answer === undefined) return;
    answers.set(id, answer);
    answered.abort();
  };

  let roundAt = startedAt;
  while (!signal.aborted && !options.signal?.aborted) {
    const now = clock.now();
    const verdict = decide({ answers, elapsedMs: now - startedAt, timeoutMs });
    // Requests expire on ticks, so even the shortest timeout allows for one round.
    if (O.isSome(verdict) || now - startedAt >= Math.max(timeoutMs, roundMs)) return verdict;

    answered = new AbortController();
    if (now >= roundAt) {
      roundAt = now + roundMs;
      for (const id of members()) void record(id);
    }
    const pauseMs = Math.ceil(roundAt - now);
    await withAnySignal([answered.signal, signal, options.signal], (stop) => wait(pauseMs, clock, stop));
  }
  return O.none;
}

async function probe(parts: PollParts, id: NodeId): Promise<PollAnswer | undefined> {
  const { cluster, engine: { node }, probes: { timing }, rpc } = parts;
  if (id === node.id) return { applied: node.applied, isStalled: node.election.status.stalled };
  if (!cluster.hasConnected(id)) return undefined;
  const response = await rpc.ask(id, { type: "Probe" }, { timeoutMs: timing.electionMs });
  if (O.isNone(response) || E.isLeft(response.value)) return undefined;
  const { applied = Infinity, stalled = null } = response.value.right.report ?? {};
  return { applied, isStalled: stalled !== null };
}
