// All mutants.
import { BLOCKING } from "./list/blocking.ts";
import { CLIENTS } from "./list/clients.ts";
import { DISCOVERY } from "./list/discovery.ts";
import { PROCESSES } from "./list/processes.ts";
import { DURABILITY } from "./list/durability.ts";
import { ELECTIONS } from "./list/elections.ts";
import { EXCUSES } from "./list/excuses.ts";
import { FAILOVER } from "./list/failover.ts";
import { FORMING } from "./list/forming.ts";
import { HOST } from "./list/host.ts";
import { HOST_FILE } from "./list/host_file.ts";
import { HOST_FORWARDING } from "./list/host_forwarding.ts";
import { HOST_PARTS } from "./list/host_parts.ts";
import { LEADERSHIP } from "./list/leadership.ts";
import { MACHINES } from "./list/machines.ts";
import { PEERS } from "./list/peers.ts";
import { REPLICATION } from "./list/replication.ts";
import { REPORTS } from "./list/reports.ts";
import { RUNTIME } from "./list/runtime.ts";
import { SERVICE } from "./list/service.ts";
import { VERSIONS } from "./list/versions.ts";
import type { Mutant } from "./mutant.ts";

export const MUTANTS: readonly Mutant[] = [
  ...ELECTIONS,
  ...REPLICATION,
  ...PEERS,
  ...LEADERSHIP,
  ...FAILOVER,
  ...BLOCKING,
  ...DURABILITY,
  ...CLIENTS,
  ...RUNTIME,
  ...EXCUSES,
  ...REPORTS,
  ...SERVICE,
  ...DISCOVERY,
  ...PROCESSES,
  ...FORMING,
  ...VERSIONS,
  ...HOST,
  ...HOST_FILE,
  ...HOST_FORWARDING,
  ...MACHINES,
  ...HOST_PARTS,
];
