// The routing table of RaftKV's HTTP API.
import { withPreconditions } from "../../runtime/http/conditions.ts";
import { type Endpoint, isReading, type RouteMatch } from "../../runtime/http/front_end.ts";
import { endpoint, FOR_ADMINS, MONITORING_ENDPOINTS } from "../../runtime/monitor/routes.ts";
import { getMembers } from "../../runtime/monitor/status.ts";
import type { Service } from "./call.ts";
import { deleteMember, postMembers, postTimeReset, postTransfer } from "../../runtime/monitor/actions.ts";
import { deleteKv, deleteRaw, getKv, getRaw, putKv, putRaw } from "./endpoints/stored_value.ts";
import { getScan, onlyReads, postRaw } from "./endpoints/scan.ts";
import { postTransaction } from "./endpoints/transaction.ts";
import { getWatch } from "./endpoints/watch.ts";

/** Finds the endpoint for `path`. Paths are never normalized, because keys may contain slashes and dots. */
export function findEndpoint(path: string): RouteMatch<Service> | undefined {
  const exact = STATIC_ENDPOINTS.get(path);
  if (exact !== undefined) return { endpoint: exact, parts: NO_PATH_PARAMETERS };
  if (path.startsWith("/raw/")) return findRaw(path.slice("/raw/".length));
  if (path.startsWith("/kv/")) return { endpoint: KV, parts: [path.slice("/kv/".length)] };
  if (path.startsWith("/members/")) return { endpoint: MEMBER, parts: [path.slice("/members/".length)] };
  return undefined;
}

function findRaw(path: string): RouteMatch<Service> {
  const slash = path.indexOf("/");
  if (slash < 0) return { endpoint: SCAN, parts: [path] };
  return { endpoint: RAW, parts: [path.slice(0, slash), path.slice(slash + 1)] };
}

const NO_PATH_PARAMETERS: readonly string[] = [];

const RAW = endpoint("/raw/{cf}/{key}", { GET: getRaw, PUT: putRaw, DELETE: deleteRaw });
const SCAN = endpoint("/raw/{cf}", { GET: withPreconditions(getScan), POST: postRaw }, {
  rights: (_, query) => onlyReads(query) ? "read" : undefined,
});
const KV = endpoint("/kv/{key}", { GET: getKv, PUT: putKv, DELETE: deleteKv });
const MEMBER = endpoint("/members/{id}", { DELETE: withPreconditions(deleteMember) }, FOR_ADMINS);

export const ENDPOINTS: readonly Endpoint<Service>[] = [
  RAW,
  SCAN,
  KV,
  MEMBER,
  ...MONITORING_ENDPOINTS,
  endpoint<Service>("/members", { GET: withPreconditions(getMembers), POST: withPreconditions(postMembers) }, {
    rights: (method) => isReading(method) ? "read" : "admin",
  }),
  endpoint("/transfer", { POST: withPreconditions(postTransfer) }, FOR_ADMINS),
  endpoint("/time/reset", { POST: withPreconditions(postTimeReset) }, FOR_ADMINS),
  endpoint("/watch", { GET: withPreconditions(getWatch) }),
  endpoint("/transaction", { POST: withPreconditions(postTransaction) }),
];

/** Endpoints without path parameters, by path. */
const STATIC_ENDPOINTS: ReadonlyMap<string, Endpoint<Service>> = new Map(
  ENDPOINTS.filter(({ route }) => !route.includes("{")).map((endpoint) => [endpoint.route, endpoint]),
);
