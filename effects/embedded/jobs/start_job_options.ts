// The options of `startJob`, with their defaults and checks. A standby starts no node, so the node's settings are
// checked here. A mistake then shows at once, and not only at a takeover.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import { resolve } from "node:path";
import type { OptionTable } from "../../base/options/decode.ts";
import { decodeNodeOptions } from "../../runtime/node/contract/option_table.ts";
import { checkSettings, completeSettings } from "../../runtime/node/contract/settings.ts";
import { invalidOption } from "../../runtime/node/forming/discovery.ts";
import { FenceMachine } from "../replicate/fence.ts";
import {
  checkPlacement,
  defaultDirectory,
  type DiscoveringMemberOptions,
  entryOf,
  invalidSetting,
  MEMBER_OPTIONS,
  type MemberOptions,
} from "../replicate/member_options.ts";
import { fileStorage } from "../../runtime/storage/file_storage.ts";
import { NO_ADDRESS, noPeers } from "../../runtime/transport/no_peers.ts";
import { listenAddress, tcpTransport } from "../../runtime/transport/tcp/tcp_transport.ts";

/**
 * The options of `startJob`: either `local`, or those of `runOnLeader` except `storage`.
 * These defaults differ: `electionMs` is 30,000, `heartbeatMs` is 1,000, `leaseEndsOnDisconnect` is true, and the data is
 * in `.raftfold`.
 *
 * @category Start here
 */
export type StartJobOptions =
  | Pick<MemberOptions, "clock" | "closeOnSignal" | "electionMs" | "heartbeatMs" | "jobGraceMs" | "logger" | "monitor">
    & {
      /** The name of a job that the workers of one machine share: up to 100 letters, digits, `.`, `_` and `-`. */
      readonly local: string;
      /** The directory in which each local job gets a subdirectory. Default: `.raftfold` in the working directory. */
      readonly dataDir?: string;
      /** Leave it out. */
      readonly cluster?: undefined;
    }
  | (Omit<MemberOptions, "storage"> | Omit<DiscoveringMemberOptions, "storage">) & {
    /** Leave it out. */
    readonly local?: undefined;
  };

/** The options of the holder's member. `dataDir` is absolute, because the program may change its directory. */
export type JobSettings = (MemberOptions | DiscoveringMemberOptions) & {
  readonly dataDir: string;
  readonly local?: string;
};

export const START_JOB_OPTIONS: OptionTable = {
  ...MEMBER_OPTIONS,
  cluster: { ...MEMBER_OPTIONS.cluster, isRequired: false },
  local: {
    name: 'a name of 1 to 100 letters, digits, ".", "_" or "-"',
    is: (name) => typeof name === "string" && /^[\w.-]{1,100}$/.test(name),
  },
};

const PARENT_DIRECTORY = ".raftfold";
const ELECTION_MS = 30_000;
const MAX_HEARTBEAT_MS = 1_000;

/** These options are refused together with `local`, because they suggest that the job should span several machines. */
const CLUSTER_OPTIONS = ["cluster", "id", "address", "listen", "expect", "join", "ephemeralMember", "transport"];

/** Fills in the defaults. Throws a `StartFailure` if an option is invalid. */
export function jobSettings(given: StartJobOptions): JobSettings {
  const options = decodeNodeOptions(given, START_JOB_OPTIONS);
  if (options.local === undefined && options.cluster === undefined) {
    throw invalidSetting(
      'startJob needs either local, as in { local: "reports" }, for the workers of one machine, ' +
        "or cluster for several machines. Both are undefined.",
    );
  }
  const { electionMs = ELECTION_MS } = options;
  if (Reflect.get(options, "storage") !== undefined) {
    throw invalidSetting("startJob takes dataDir instead of storage, because its workers share a directory.");
  }
  const placed = options.local === undefined ? clusterSettings(options) : localSettings(options);
  const settings = {
    ...placed,
    electionMs,
    // A short timeout keeps the heartbeat of `runOnLeader`.
    heartbeatMs: options.heartbeatMs ?? (electionMs > 1_000 ? Math.min(MAX_HEARTBEAT_MS, electionMs / 10) : undefined),
    leaseEndsOnDisconnect: placed.leaseEndsOnDisconnect ?? true,
  };
  checkMember(settings);
  return settings;
}

function clusterSettings(options: MemberOptions | DiscoveringMemberOptions): JobSettings {
  const { address, bound, cluster } = checkPlacement(options);
  const directory = options.dataDir ?? defaultDirectory("job", options.id, cluster, address ?? bound, PARENT_DIRECTORY);
  return { ...options, dataDir: resolve(directory) };
}

function localSettings(options: Extract<StartJobOptions, { local: string }>): JobSettings {
  const { dataDir = PARENT_DIRECTORY, local } = options;
  const conflict = CLUSTER_OPTIONS.find((name) => Reflect.get(options, name));
  if (conflict !== undefined) {
    throw invalidSetting(`local covers one machine, and cannot be combined with ${conflict}. Remove one of the two.`);
  }
  return {
    ...options,
    id: 1,
    cluster: [NO_ADDRESS],
    dataDir: resolve(dataDir, `local-${local}`),
    transport: noPeers,
  };
}

/** Runs the checks of a member's start that open nothing. */
function checkMember(settings: JobSettings): void {
  const { address, bound = "", cluster } = checkPlacement(settings);
  const { dataDir, id = 1, insecure, tls } = settings;
  const tcp = { advertise: address, insecure, listen: bound, tls };
  const parts = { stateMachine: new FenceMachine(), storage: fileStorage(dataDir), transport: tcpTransport(tcp) };
  entryOf(settings, cluster, parts.storage);
  throwIfInvalid(checkSettings(completeSettings({ ...settings, ...parts, cluster, id })));
  if (settings.transport === undefined) throwIfInvalid(listenAddress(tcp, O.none));
  if (settings.id !== undefined) return;
  const mistake = invalidOption({ ...settings, peers: [...cluster.values()] });
  if (mistake) throw invalidSetting(`Cannot start discovery: ${mistake}`);
}

function throwIfInvalid(result: E.Either<string, unknown>): void {
  if (E.isLeft(result)) throw invalidSetting(result.left);
}
