// The monitoring routes that a node answers from its own state: `/status`, `GET /members`, `/diagnosis`, `/metrics`,
// and the probes `/live`, `/health`, `/ready` and `/leader`. `overview.ts` has the routes that ask other members.
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { type NodeReport, reportOf } from "../diagnosis/node_report.ts";
import { diagnoseReports } from "../diagnosis/report_evidence.ts";
import { describeFinding } from "../findings/describe_finding.ts";
import { type HttpProblem, problem } from "../http/http_problem.ts";
import { parseQuery } from "../http/query_string.ts";
import { jsonReply, textReply } from "../http/reply.ts";
import type { MemberStatus, Status, StopReason } from "../node/contract/raft_node.ts";
import { volumeSpace } from "../../base/disk/volume.ts";
import { METRICS_CONTENT_TYPE, metricsText } from "../telemetry/metric.ts";
import { VERSION } from "../../base/version.ts";
import type { MonitoredNode, NodeCall, NodeService } from "./service.ts";

export type HttpResult = TE.TaskEither<HttpProblem, Response>;

/** Responds with `RaftNode.status()`, with null for absent options. */
export function getStatus({ query, service }: NodeCall): HttpResult {
  return pipe(
    TE.fromEither(parseQuery(query, [])),
    TE.map(() => jsonReply(statusJson(service))),
  );
}

export function statusJson(service: Pick<NodeService, "node" | "stopped">): object {
  const status = service.node.status();
  return {
    ...status,
    vote: O.toNullable(status.vote),
    lead: O.toNullable(status.lead),
    members: status.members.map(memberJson),
    running: service.stopped() === undefined,
  };
}

/** Always responds with 200, which shows that the event loop runs. A restart would cure no other fault. */
export function getLive(): HttpResult {
  return TE.right(jsonReply({ live: true }));
}

/** Responds with 200 if the node is healthy, has applied everything committed so far, and can reach a quorum. */
export function getReady(call: NodeCall): HttpResult {
  const { node } = call.service;
  return pipe(
    getHealth(call),
    TE.flatMapTask(() => call.service.isCaughtUp),
    TE.flatMap((isCaughtUp) => {
      const status = node.status();
      const why = isCaughtUp ? whyNotReady(node, status) : "the node is catching up or cannot reach a quorum";
      return why === null
        ? TE.right(jsonReply({ ready: true, id: status.id }))
        : TE.left(problem(503, "Unhealthy", `Not ready: ${why}.`));
    }),
  );
}

/** Why a node that has caught up must still hold up a rollout, or null. */
function whyNotReady(node: MonitoredNode, { forming, id, integrity, machine, members }: Status): string | null {
  if (integrity?.haltsDeploy) return "the node has changed other rows than a peer; `raftfold status` shows the entry";
  // A program's own wrapper of a node may lack the journal.
  if (node.journal?.alarms?.().some(({ code }) => code === "UnreadableState")) {
    return "this release cannot read the state; `raftfold status` shows the error";
  }
  if (machine?.haltsDeploy) {
    return machine.failure === undefined
      ? "the node has yet to try `migrate` on its state"
      : "`migrate` has failed on this node; `raftfold status` shows the error";
  }
  const hasNoVersion = machine !== undefined && machine.version === 0 && machine.oldestNeeded > 0;
  if (hasNoVersion) return "the new cluster has yet to begin the first version of its machine";
  if (forming?.waitsFor) return `the node is in the state ${forming.state}, and waits for ${forming.waitsFor}`;
  // A rollout restarts the next node once this one is ready, so this one must count towards the quorum by then.
  const isPromised = members.some((member) => member.id === id && member.promised);
  return isPromised ? "the node is a learner that awaits its promotion" : null;
}

/** Responds with 200 while the node is running, is not stalled and knows a leader. */
export function getHealth({ service }: NodeCall): HttpResult {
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
export function getLeader({ service }: NodeCall): HttpResult {
  const stopped = service.stopped();
  if (stopped !== undefined) return TE.left(stoppedProblem(stopped));
  const { id, role, term, lead } = service.node.status();
  if (role === "leader") return TE.right(jsonReply({ id, term }));
  const leader = O.isSome(lead) ? { id: lead.value } : null;
  return TE.left(problem(503, "NotLeader", "This node is not the leader.", { leader }));
}

export function getMembers({ query, service }: NodeCall): HttpResult {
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

/**
 * Responds with this node's recent observations, and the findings that follow from them alone. `raftfold doctor` combines
 * the observations of all nodes.
 */
export function getDiagnosis({ query, service }: NodeCall): HttpResult {
  return pipe(
    TE.fromEither(parseQuery(query, [])),
    TE.map(() => {
      const report = reportJson(service);
      const findings = diagnoseReports([report]).map((finding) => ({ text: describeFinding(finding), ...finding }));
      return jsonReply({ findings, ...report });
    }),
  );
}

/** The node's report, with the `status` that the cluster overview needs. */
export function reportJson(
  service: Pick<NodeService, "dataDir" | "node" | "stopped">,
): NodeReport & { readonly status: object } {
  const space = service.dataDir === undefined ? null : volumeSpace(service.dataDir);
  const status = { ...statusJson(service), release: VERSION, freeDiskBytes: space?.freeBytes };
  return { ...reportOf(service.node), status };
}

/** Serves the metrics in docs/reference/metrics.md to Prometheus. Ignores query parameters, which some scrapers add. */
export function getMetrics({ service }: NodeCall): HttpResult {
  return TE.right(textReply(metricsText(service.metrics()), METRICS_CONTENT_TYPE));
}
