/**
 * The cluster overview: `/cluster` as JSON and `/` as a page. The node collects its peers' reports itself, so a client
 * needs to reach only one node.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import { fetchReports } from "../../../runtime/diagnosis/fetch_reports.ts";
import { bearer } from "../../../runtime/http/bearer.ts";
import { parseQuery } from "../../../runtime/http/query_string.ts";
import { jsonReply } from "../../../runtime/http/reply.ts";
import type { ClusterStatus } from "../../../runtime/status/cluster_status.ts";
import { statusPage } from "../../../runtime/status/page.ts";
import { summarize } from "../../../runtime/status/summarize.ts";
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
  scheme: "http" | "https",
): Promise<ClusterStatus> {
  const own = reportJson(service);
  const headers: HeadersInit = O.isSome(token) ? { authorization: bearer(token.value) } : {};
  const { reports, unanswered } = await fetchReports([SELF], {
    ask(url, signal) {
      if (url.startsWith(`http://${SELF}/`)) return Promise.resolve(jsonReply(own));
      // Reports can name further addresses, but only those from the peer transport may receive the token.
      if (!own.members.some(({ http }) => url.startsWith(`http://${http}/`))) {
        return Promise.reject(new Error(`node ${own.id} does not know this address`));
      }
      return fetch(url.replace("http", scheme), { headers, signal, redirect: "error" });
    },
    // Distinguishing a paused process from a lost host is left to `doctor`.
    listens: () => Promise.resolve(false),
    timeout: (ms) => AbortSignal.timeout(ms),
  });
  const others = reports.filter(({ cluster, id }) => cluster === own.cluster && id !== own.id);
  return summarize(own.id, { reports: [reportJson(service), ...others], unanswered });
}
