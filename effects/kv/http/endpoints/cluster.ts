// The cluster overview: `/cluster` as JSON and `/` as a page. The node collects its peers' reports itself, so a client
// needs to reach only one node.
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { fetchReports } from "../../../runtime/diagnosis/fetch_reports.ts";
import { bearer } from "../../../runtime/http/bearer.ts";
import { parseQuery } from "../../../runtime/http/query_string.ts";
import { jsonReply } from "../../../runtime/http/reply.ts";
import type { MemberStatus } from "../../../runtime/node/raft_node.ts";
import type { ClusterStatus } from "../../../runtime/status/cluster_status.ts";
import { statusPage } from "../../../runtime/status/page.ts";
import { summarize } from "../../../runtime/status/summarize.ts";
import { formatAddress, isLoopback, parseAddress } from "../../../runtime/transport/address.ts";
import { fetchTrusting, type ServerCertificate } from "../../server_certificate.ts";
import type { Call, HttpResult, Service } from "../call.ts";
import { reportJson } from "./diagnosis.ts";

export function getCluster({ query, service }: Call): HttpResult {
  return pipe(
    TE.fromEither(parseQuery(query, [])),
    TE.flatMapTask(() => service.overview),
    TE.map((status) => jsonReply(status)),
  );
}

export function getStatusPage({ service }: Call): HttpResult {
  return async () => E.right(statusPage(await service.overview()));
}

/** A placeholder address for this node, which does not call itself over HTTP. */
const SELF = "self";

/** Collects the overview. Peers are assumed to use the same token and scheme as this node. */
export async function collectOverview(
  service: Service,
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
      const member = members.find(({ clients }) => url.startsWith(`http://${clients?.["http"]}/`));
      if (member === undefined) return Promise.reject(new Error(`node ${own.id} does not know this address`));
      const get = (address: string) =>
        fetchTrusting(tls?.ca, `${tls ? "https" : "http"}://${address}/diagnosis`, {
          headers,
          signal,
          redirect: "error",
        });
      const [advertised, inner] = [member.clients?.["http"] ?? "", containerAddressOf(member)];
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
  const advertised = clients?.["http"] ?? "";
  const [http, peer] = [advertised, O.toUndefined(address) ?? ""].map(parseAddress);
  const isPublished = E.isRight(http) && E.isRight(peer) && isLoopback(http.right.hostname) &&
    !isLoopback(peer.right.hostname);
  return isPublished ? formatAddress({ ...http.right, hostname: peer.right.hostname }) : null;
}
