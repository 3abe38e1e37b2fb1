// `RaftNode.erase`: appends the entry that asks for an erasure, and waits until the members have carried it out (`eraser.ts`).
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { type NodeId, proposal } from "../../../../core/entry.ts";
import {
  type MemberErasure,
  type MemberProgress,
  type Standing,
  standingOf,
} from "../../../../core/erasure/members.ts";
import { withAnySignal } from "../../../base/abortable.ts";
import { wait } from "../../../base/clock/clock.ts";
import { encodeEnvelope } from "../../session/envelope.ts";
import type { Erasure, ProposeError, RequestOptions } from "../contract/raft_node.ts";
import type { Reads } from "../requests/reads.ts";
import type { Requests } from "../requests/requests.ts";
import type { WriteQueue } from "../requests/write_queue.ts";
import { supports } from "../state/cluster_versions.ts";
import { deadlineOf, type NodeContext } from "../state/engine.ts";
import type { Eraser } from "./eraser.ts";

interface EraseParts extends NodeContext {
  readonly eraser: Eraser;
  readonly reads: Pick<Reads, "ready">;
  readonly requests: Requests;
  readonly writeQueue: Pick<WriteQueue<never, unknown>, "add">;
}

const DEFAULT_TIMEOUT_MS = 3_600_000;

/** A member that restarts within this many request timeouts is waited for. */
const MAX_SILENT_TIMEOUTS = 2;

const POLL_MS = 250;

const TOO_OLD = "Erasure needs raftfold 0.18.0 or later on every member. Upgrade the others, and try again.";

export async function erase(parts: EraseParts, options: RequestOptions): Promise<Either<ProposeError, Erasure>> {
  const { clock, signal } = parts;
  const deadline = deadlineOf(clock, options, DEFAULT_TIMEOUT_MS);
  return await withAnySignal([signal, options.signal], async (stop) => {
    const index = await appendRequest(parts, deadline, stop);
    return E.isLeft(index) ? index : E.right(await awaitMembers(parts, index.right, deadline, stop));
  });
}

/** Resolves with the index of the entry. */
async function appendRequest(
  { clock, reads, requests, settings: { requestTimeoutMs, tickMs }, system, writeQueue }: EraseParts,
  callDeadline: number,
  signal: AbortSignal,
): Promise<Either<ProposeError, number>> {
  const deadline = Math.min(callDeadline, clock.now() + requestTimeoutMs);
  const remaining = (): RequestOptions => ({ signal, timeoutMs: deadline - clock.now() });
  const ready = await reads.ready(remaining());
  if (E.isLeft(ready)) return ready;
  // A new leader raises the cluster version only after its first entry.
  while (!supports(system.cluster.version, "erasure")) {
    if (signal.aborted || clock.now() >= deadline) return E.left(requests.rejected("NotReleased", TOO_OLD));
    await wait(tickMs, clock, signal);
  }
  return await writeQueue.add(
    proposal(encodeEnvelope({ type: "Erase" })),
    remaining(),
    (outcome) =>
      outcome.type === "Erasing"
        ? E.right(outcome.index)
        : E.left({ type: "Unknown", message: "The entry was skipped. Try again." }),
  );
}

async function awaitMembers(
  { clock, engine, eraser, settings: { requestTimeoutMs } }: EraseParts,
  index: number,
  deadline: number,
  signal: AbortSignal,
): Promise<Erasure> {
  const began = clock.now();
  const heard = new Map<NodeId, { readonly report: MemberErasure; readonly at: number }>();
  const standing = (member: MemberProgress): Standing =>
    standingOf(member, index, MAX_SILENT_TIMEOUTS * requestTimeoutMs);
  for (;;) {
    const members = await Promise.all(engine.node.configuration.members.map(async (id): Promise<MemberProgress> => {
      const report = await eraser.ask(id);
      if (report !== null) heard.set(id, { report, at: clock.now() });
      const last = heard.get(id);
      return { id, report: last?.report ?? null, silentMs: clock.now() - (last?.at ?? began) };
    }));
    if (signal.aborted || clock.now() >= deadline || members.every((member) => standing(member) !== "Pending")) {
      return {
        index,
        unfinished: members.flatMap((member) => describeUnfinished(member, standing(member))),
        copies: members.flatMap(({ id, report }) => (report?.copies ?? []).map((place) => ({ member: id, place }))),
      };
    }
    await wait(POLL_MS, clock, signal);
  }
}

function describeUnfinished({ id: member, report }: MemberProgress, standing: Standing): Erasure["unfinished"] {
  switch (standing) {
    case "Erased":
      return [];
    case "Pending":
      return [{ member, reason: "It had not finished when the call ended, and continues by itself." }];
    case "Unreachable":
      return [{ member, reason: "It does not answer. It erases its files when it is back." }];
    case "Blocked":
      return [{ member, reason: `It tries again by itself, but cannot erase now: ${report?.obstacle}` }];
  }
}
