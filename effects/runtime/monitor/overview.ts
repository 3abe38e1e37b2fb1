// The cluster overview: `/cluster` as JSON and `/` as a page. The node collects its peers' reports itself, so a client
// needs to reach only one node.
import * as E from "fp-ts/lib/Either.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as O from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { pipe } from "fp-ts/lib/function.js";
import { fetchReports } from "../diagnosis/fetch_reports.ts";
import { monitorAddressOf } from "../diagnosis/node_report.ts";
import { bearer } from "../http/bearer.ts";
import { fetchDirectly, isExposed } from "../http/direct_fetch.ts";
import { parseQuery } from "../http/query_string.ts";
import { jsonReply } from "../http/reply.ts";
import type { MemberStatus } from "../node/contract/raft_node.ts";
import type { ClusterStatus } from "../status/cluster_status.ts";
import { statusPage } from "../status/page.ts";
import { summarize } from "../status/summarize.ts";
import { formatAddress, isLoopback, parseAddress } from "../transport/address.ts";
import { fetchTrusting, type ServerCertificate } from "../http/server_certificate.ts";
import { statusToken } from "../http/status_token.ts";
import type { Tokens } from "../http/token.ts";
import type { NodeCall, NodeService } from "./service.ts";
import { type HttpResult, reportJson } from "./status.ts";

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

/** Peers are assumed to use the same tokens and scheme as this node. */
interface PeerAccess extends Tokens {
  readonly tls: ServerCertificate | undefined;
  readonly insecure?: boolean;
}

export async function collectOverview(service: NodeService, access: PeerAccess): Promise<ClusterStatus> {
  const own = reportJson(service);
  const { members } = service.node.status();
  const { reports, ...missing } = await fetchReports([SELF], {
    ask(url, signal) {
      if (url.startsWith(`http://${SELF}/`)) return Promise.resolve(jsonReply(own));
      // Reports can name further addresses, but only those from the peer transport may receive the token.
      const member = members.find(({ clients }) => url.startsWith(`http://${monitorAddressOf(clients)}/`));
      if (member === undefined) return Promise.reject(new Error(`node ${own.id} does not know this address`));
      return fetchDiagnosis(member, access, signal);
    },
    // Distinguishing a paused process from a lost host is left to `doctor`.
    listens: () => Promise.resolve(false),
    timeout: (ms) => AbortSignal.timeout(ms),
  });
  const others = reports.filter(({ id }) => id !== own.id);
  return summarize(own.id, { ...missing, reports: [reportJson(service), ...others] });
}

function fetchDiagnosis(member: MemberStatus, access: PeerAccess, signal: AbortSignal): Promise<Response> {
  const get = (address: string): Promise<Response> =>
    fetchFromPeer(`${access.tls === undefined ? "http" : "https"}://${address}/diagnosis`, access, signal);
  const advertised = monitorAddressOf(member.clients) ?? "";
  const fallback = containerAddressOf(member);
  return get(advertised).catch((error) => fallback === null ? Promise.reject(error) : get(fallback));
}

async function fetchFromPeer(url: string, access: PeerAccess, signal: AbortSignal): Promise<Response> {
  const { insecure, tls } = access;
  const fetchWith = (token: Option<string>): Promise<Response> => {
    const headers: HeadersInit = O.isSome(token) ? { authorization: bearer(token.value) } : {};
    const init: RequestInit = { headers, signal, redirect: "error" };
    // Members reach each other without a proxy, which must not see the token.
    return tls === undefined ? fetchDirectly(url, init) : fetchTrusting(tls.ca, url, init);
  };
  if (!isExposed(url)) return await fetchWith(access.token());
  const response = await fetchWith(O.map(statusToken)(access.token()));
  if (response.status !== 401 || !insecure || O.isNone(access.token())) return response;
  // A peer that runs 0.17.0 does not know the hash.
  await response.body?.cancel();
  return await fetchWith(access.token());
}

/** A container advertises the loopback port that its host publishes. Other containers reach that port at its peer host. */
function containerAddressOf({ address, clients }: MemberStatus): string | null {
  const advertised = monitorAddressOf(clients) ?? "";
  const [http, peer] = [advertised, O.toUndefined(address) ?? ""].map(parseAddress);
  const isPublished = E.isRight(http) && E.isRight(peer) && isLoopback(http.right.hostname) &&
    !isLoopback(peer.right.hostname);
  return isPublished ? formatAddress({ ...http.right, hostname: peer.right.hostname }) : null;
}
