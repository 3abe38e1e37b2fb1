// The order of a graceful close, which `close` and `closeOnSignal` both follow.
import * as O from "fp-ts/lib/Option.js";
import { wait } from "../../base/clock/clock.ts";
import type { NodeComponents } from "./components.ts";
import type { RunningNode } from "./node.ts";

/** What a program's member must finish while its node still serves. */
export interface PendingWork {
  /** Aborts the job, and waits for it to return. */
  readonly endJob?: () => Promise<void> | undefined;
  /** Finishes the dispatches in flight. */
  readonly drain?: () => Promise<void>;
}

type ClosingParts = Pick<
  NodeComponents<never, unknown, never, unknown>,
  "context" | "deletedFiles" | "forming" | "leaderWork" | "leadership"
>;

interface ClosingNode extends Pick<RunningNode<never, unknown, never, unknown>, "stop" | "stopped"> {
  readonly components: ClosingParts;
}

/** How long a closing leader keeps serving after it has transferred leadership. */
const MAX_LINGER_MS = 100;

/** Each step has its own time limit. One with nothing to do returns no promise, so a plain follower stops at once. */
export async function closeGracefully(node: ClosingNode, { drain, endJob }: PendingWork): Promise<void> {
  for (const step of [endJob, endLeaderWork, drain, leave, transferLeadership, replaceDeletedFiles]) {
    const pending = step?.(node.components);
    if (pending !== undefined) await pending;
  }
  node.stop({ type: "Closed" });
  await node.stopped;
}

function endLeaderWork({ leaderWork }: ClosingParts): Promise<void> | undefined {
  return leaderWork.finish();
}

/** Removes an ephemeral member from its cluster. */
function leave({ forming, leadership }: ClosingParts): Promise<void> | undefined {
  const leaving = forming.closing();
  if (leaving !== undefined) void leadership.notify({ type: "Leaving" });
  return leaving;
}

function transferLeadership({ context, leadership }: ClosingParts): Promise<void> | undefined {
  const { clock, engine, settings, signal } = context;
  if (signal.aborted || engine.node.role !== "leader") return undefined;
  const transferred = leadership.transferForShutdown();
  if (O.isNone(engine.node.own.transfer)) return undefined;
  // Requests forwarded during the transfer need an answer, or their outcome would be unknown.
  return transferred.then(() => wait(Math.min(settings.tickMs, MAX_LINGER_MS), clock, signal));
}

function replaceDeletedFiles({ deletedFiles }: ClosingParts): Promise<void> | undefined {
  return deletedFiles.beforeClose();
}
