// Monitoring: `/status`, `GET /members`, `/diagnosis`, `/cluster`, `/metrics`, and the probes `/live`, `/health`,
// `/ready` and `/leader`.
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { fetchReports } from "../diagnosis/fetch_reports.ts";
import { monitorAddressOf, type NodeReport, reportOf } from "../diagnosis/node_report.ts";
import { diagnoseReports } from "../diagnosis/report_evidence.ts";
import { describeFinding } from "../findings/describe_finding.ts";
import { bearer } from "../http/bearer.ts";
import { fetchDirectly } from "../http/direct_fetch.ts";
import { type HttpProblem, problem } from "../http/http_problem.ts";
import { parseQuery } from "../http/query_string.ts";
import { jsonReply, textReply } from "../http/reply.ts";
import type { MemberStatus, StopReason } from "../node/contract/raft_node.ts";
import { volumeSpace } from "../../base/disk/volume.ts";
import type { ClusterStatus } from "../status/cluster_status.ts";
import { statusPage } from "../status/page.ts";
import { summarize } from "../status/summarize.ts";
import { METRICS_CONTENT_TYPE, metricsText } from "../telemetry/metric.ts";
import { formatAddress, isLoopback, parseAddress } from "../transport/address.ts";
import { VERSION } from "../../base/version.ts";
import { fetchTrusting, type ServerCertificate } from "../http/server_certificate.ts";
import type { NodeCall, NodeService } from "./service.ts";

type HttpResult = TE.TaskEither<HttpProblem, Response>;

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
  return pipe(
    getHealth(call),
    TE.flatMapTask(() => call.service.isCaughtUp),
    TE.flatMap((isCaughtUp) => {
      const { forming, id, machine, members } = call.service.node.status();
      const notReady = (why: string) => TE.left(problem(503, "Unhealthy", `Not ready: ${why}.`));
      if (!isCaughtUp) return notReady("the node is catching up or cannot reach a quorum");
      // A program's own wrapper of a node may lack the journal.
      if (call.service.node.journal?.alarms?.().some(({ code }) => code === "UnreadableState")) {
        return notReady("this release cannot read the state; `raftfold status` shows the error");
      }
      if (machine?.haltsDeploy) {
        return notReady(
          machine.failure === undefined
            ? "the node has yet to try `migrate` on its state"
            : "`migrate` has failed on this node; `raftfold status` shows the error",
        );
      }
      if (forming?.waitsFor) {
        return notReady(`the node is in the state ${forming.state}, and waits for ${forming.waitsFor}`);
      }
      // A rollout restarts the next node once this one is ready, so this one must count towards the quorum by then.
      const isPromised = members.some((member) => member.id === id && member.promised);
      return isPromised
        ? notReady("the node is a learner that awaits its promotion")
        : TE.right(jsonReply({ ready: true, id }));
    }),
  );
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

// `/diagnosis`: this node's recent observations and the findings that follow from them alone. `raftfold doctor`
// combines the observations of all nodes.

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

// The cluster overview: `/cluster` as JSON and `/` as a page. The node collects its peers' reports itself, so a client
// needs to reach only one node.

export function getCluster({ query, service }: NodeCall): HttpResult {
  return pipe(
    TE.fromEither(parseQuery(query, [])),
    TE.flatMapTask(() => service.overview),
    TE.map((status) => jsonReply(status)),
  );
}

export function getStatusPage({ service }: NodeCall): HttpResult {
  return async () => E.right(statusPage(await service.overview()));
}

/** A placeholder address for this node, which does not call itself over HTTP. */
const SELF = "self";

/** Collects the overview. Peers are assumed to use the same token and scheme as this node. */
export async function collectOverview(
  service: NodeService,
  token: Option<string>,
  tls: ServerCertificate | undefined,
): Promise<ClusterStatus> {
  const own = reportJson(service);
  const { members } = service.node.status();
  const headers: HeadersInit = O.isSome(token) ? { authorization: bearer(token.value) } : {};
  const { reports, ...missing } = await fetchReports([SELF], {
    ask(url, signal) {
      if (url.startsWith(`http://${SELF}/`)) return Promise.resolve(jsonReply(own));
      // Reports can name further addresses, but only those from the peer transport may receive the token.
      const member = members.find(({ clients }) => url.startsWith(`http://${monitorAddressOf(clients)}/`));
      if (member === undefined) return Promise.reject(new Error(`node ${own.id} does not know this address`));
      const init: RequestInit = { headers, signal, redirect: "error" };
      // Members reach each other without a proxy, which must not see the token.
      const get = (address: string): Promise<Response> =>
        tls === undefined
          ? fetchDirectly(`http://${address}/diagnosis`, init)
          : fetchTrusting(tls.ca, `https://${address}/diagnosis`, init);
      const advertised = monitorAddressOf(member.clients) ?? "";
      const inner = containerAddressOf(member);
      return get(advertised).catch((error) => inner === null ? Promise.reject(error) : get(inner));
    },
    // Distinguishing a paused process from a lost host is left to `doctor`.
    listens: () => Promise.resolve(false),
    timeout: (ms) => AbortSignal.timeout(ms),
  });
  const others = reports.filter(({ id }) => id !== own.id);
  return summarize(own.id, { ...missing, reports: [reportJson(service), ...others] });
}

/** A container advertises the loopback port that its host publishes. Other containers reach that port at its peer host. */
function containerAddressOf({ address, clients }: MemberStatus): string | null {
  const advertised = monitorAddressOf(clients) ?? "";
  const [http, peer] = [advertised, O.toUndefined(address) ?? ""].map(parseAddress);
  const isPublished = E.isRight(http) && E.isRight(peer) && isLoopback(http.right.hostname) &&
    !isLoopback(peer.right.hostname);
  return isPublished ? formatAddress({ ...http.right, hostname: peer.right.hostname }) : null;
}

/** Serves the metrics in docs/reference/metrics.md to Prometheus. Ignores query parameters, which some scrapers add. */
export function getMetrics({ service }: NodeCall): HttpResult {
  return TE.right(textReply(metricsText(service.metrics()), METRICS_CONTENT_TYPE));
}
