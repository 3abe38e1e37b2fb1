// This node's own state: `/status`, `GET /members`, and the probes `/health`, `/ready` and `/leader`.
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { type HttpProblem, problem } from "../../../runtime/http/http_problem.ts";
import { parseQuery } from "../../../runtime/http/query_string.ts";
import { jsonReply } from "../../../runtime/http/reply.ts";
import type { MemberStatus, StopReason } from "../../../runtime/node/raft_node.ts";
import type { Call, HttpResult, Service } from "../call.ts";

/** Responds with `RaftNode.status()`, with null for absent options. */
export function getStatus({ query, service }: Call): HttpResult {
  return pipe(
    TE.fromEither(parseQuery(query, [])),
    TE.map(() => jsonReply(statusJson(service))),
  );
}

export function statusJson(service: Service): object {
  const status = service.node.status();
  return {
    ...status,
    vote: O.toNullable(status.vote),
    lead: O.toNullable(status.lead),
    members: status.members.map(memberJson),
    running: service.stopped() === undefined,
  };
}

/** Responds with 200 if the node is healthy, has applied everything committed so far, and can reach a quorum. */
export function getReady(call: Call): HttpResult {
  return pipe(
    getHealth(call),
    TE.flatMapTask(() => call.service.isCaughtUp),
    TE.flatMap((isCaughtUp) => {
      const { id, members } = call.service.node.status();
      const notReady = (why: string) => TE.left(problem(503, "Unhealthy", `Not ready: ${why}.`));
      if (!isCaughtUp) return notReady("the node is catching up or cannot reach a quorum");
      // A rollout restarts the next node once this one is ready, so this one must count towards the quorum by then.
      const isPromised = members.some((member) => member.id === id && member.promised);
      return isPromised
        ? notReady("the node is a learner that awaits its promotion")
        : TE.right(jsonReply({ ready: true, id }));
    }),
  );
}

/** Responds with 200 while the node is running, is not stalled and knows a leader. */
export function getHealth({ service }: Call): HttpResult {
  const stopped = service.stopped();
  if (stopped !== undefined) return TE.left(stoppedProblem(stopped));
  const { id, role, term, lead, removed, stalled } = service.node.status();
  if (removed?.includes(id)) {
    return TE.left(problem(503, "Unhealthy", "Cannot serve requests: the node was removed from its cluster."));
  }
  if (stalled !== undefined) {
    const component = stalled === "disk" ? "disk" : "state machine";
    return TE.left(problem(503, "Unhealthy", `Cannot serve requests: the node's ${component} is not responding.`));
  }
  return O.isSome(lead)
    ? TE.right(jsonReply({ healthy: true, id, role, term, lead: lead.value }))
    : TE.left(problem(503, "Unhealthy", "Cannot serve requests: no leader is known."));
}

/** Responds with 200 only on the leader. */
export function getLeader({ service }: Call): HttpResult {
  const stopped = service.stopped();
  if (stopped !== undefined) return TE.left(stoppedProblem(stopped));
  const { id, role, term, lead } = service.node.status();
  if (role === "leader") return TE.right(jsonReply({ id, term }));
  const leader = O.isSome(lead) ? { id: lead.value } : null;
  return TE.left(problem(503, "NotLeader", "This node is not the leader.", { leader }));
}

export function getMembers({ query, service }: Call): HttpResult {
  return pipe(
    TE.fromEither(parseQuery(query, [])),
    TE.map(() => {
      const { configuration, members } = service.node.status();
      return jsonReply({ members: members.map(memberJson), configuration });
    }),
  );
}

function memberJson({ address, id, match, part, ...more }: MemberStatus): unknown {
  return { id, address: O.toNullable(address), part, match: O.toNullable(match), ...more };
}

/** Omits the details, because probes are served without the token. */
function stoppedProblem(reason: StopReason): HttpProblem {
  return problem(503, "Unhealthy", `Cannot serve requests: the node has stopped (${reason.type}).`);
}
