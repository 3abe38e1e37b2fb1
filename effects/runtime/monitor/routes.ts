// The routes through which any node is watched and backed up.
import { withPreconditions } from "../http/conditions.ts";
import type { Endpoint, HttpHandler } from "../http/front_end.ts";
import { signInPage } from "../status/page.ts";
import { getBackup } from "./backup.ts";
import { getCluster, getStatusPage } from "./overview.ts";
import type { NodeService } from "./service.ts";
import { getDiagnosis, getHealth, getLeader, getLive, getMetrics, getReady, getStatus } from "./status.ts";

export type EndpointOptions = Omit<Endpoint<never>, "handlers" | "route">;

export const FOR_ADMINS: EndpointOptions = { rights: () => "admin" };

const SHOWS_STATUS: EndpointOptions = { rights: () => "status" };

export const MONITORING_ENDPOINTS: readonly Endpoint<NodeService>[] = [
  endpoint("/", { GET: withPreconditions(getStatusPage) }, { ...SHOWS_STATUS, signInPage }),
  endpoint("/cluster", { GET: withPreconditions(getCluster) }, SHOWS_STATUS),
  endpoint("/status", { GET: withPreconditions(getStatus) }),
  endpoint("/live", { GET: withPreconditions(getLive) }, { isPublic: true }),
  endpoint("/health", { GET: withPreconditions(getHealth) }, { isPublic: true }),
  endpoint("/ready", { GET: withPreconditions(getReady) }, { isPublic: true }),
  endpoint("/leader", { GET: withPreconditions(getLeader) }, { isPublic: true }),
  endpoint("/metrics", { GET: withPreconditions(getMetrics) }),
  endpoint("/diagnosis", { GET: withPreconditions(getDiagnosis) }, SHOWS_STATUS),
  endpoint("/backup", { GET: withPreconditions(getBackup) }, { ...FOR_ADMINS, isConfidential: true }),
];

export function endpoint<Service>(
  route: string,
  handlers: Readonly<Record<string, HttpHandler<Service>>>,
  options: EndpointOptions = {},
): Endpoint<Service> {
  return { ...options, route, handlers: new Map(Object.entries(handlers)) };
}
