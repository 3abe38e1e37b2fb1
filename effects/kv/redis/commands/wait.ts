// The WAIT command.
import * as O from "fp-ts/lib/Option.js";
import { wait } from "../../../runtime/clock/clock.ts";
import type { Status } from "../../../runtime/node/raft_node.ts";
import { NOT_AN_INTEGER } from "../../engine/errors.ts";
import { parseSafe } from "../../engine/integer.ts";
import { error, integer, type RespReply } from "../../engine/reply.ts";
import { answer } from "../action.ts";
import type { CommandSpec, ServerContext } from "../context.ts";
import { replicas } from "./role.ts";

const NO_TIMEOUT = error("ERR timeout is not an integer or out of range");
const NEGATIVE_TIMEOUT = error("ERR timeout is negative");

/** Caps the timeout, including the timeout 0. */
const MAX_WAIT_MS = 60_000;

/** The polling interval. */
const POLL_MS = 10;

export const WAIT: CommandSpec = {
  name: "wait",
  arity: 3,
  flags: ["noscript"],
  summary: "Waits until earlier writes reach a number of replicas",
  since: "3.0.0",
  group: "generic",
  complexity: "O(1)",
  arguments: [{ name: "numreplicas", type: "integer" }, { name: "timeout", type: "integer" }],
  interpret([, replicas, timeout], { isInTransaction, server }) {
    const wanted = parseSafe(replicas, 0, replicas.length);
    const ms = parseSafe(timeout, 0, timeout.length);
    if (Number.isNaN(wanted)) return answer(NOT_AN_INTEGER);
    if (!(ms >= 0)) return answer(Number.isNaN(ms) ? NO_TIMEOUT : NEGATIVE_TIMEOUT);
    if (isInTransaction) {
      const status = server.node.status();
      return answer(integer(replicasWith(status.commit, status)));
    }
    return { type: "RunAlone", run: () => waitFor(wanted, ms === 0 ? MAX_WAIT_MS : Math.min(ms, MAX_WAIT_MS), server) };
  },
};

async function waitFor(wanted: number, ms: number, { clock, node }: ServerContext): Promise<RespReply> {
  const { commit } = node.status(); // Covers all earlier writes of this connection.
  const end = clock.now() + ms;
  for (;;) {
    const count = replicasWith(commit, node.status());
    if (count >= wanted || clock.now() >= end) return integer(count);
    await wait(POLL_MS, clock);
  }
}

/** The number of other nodes that have a committed entry. Only the leader can report more than a majority. */
function replicasWith(index: number, status: Status): number {
  const guaranteed = Math.floor(status.configuration.voters.length / 2);
  return Math.max(guaranteed, replicas(status).filter(({ match }) => O.isSome(match) && match.value >= index).length);
}
