// Checks that the options of `serve` fit together, and converts them to the settings of a RaftKV node.
import type { Either } from "fp-ts/lib/Either.js";
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import type { RaftKvSettings } from "../../kv/serve/settings.ts";
import { refused } from "../../base/input/bad_input.ts";
import { containerMemory, memoryShares, MIN_MEMORY_BYTES } from "../../runtime/node/contract/memory_budget.ts";
import type { Problem } from "../../base/problem.ts";
import type { Address } from "../../runtime/storage/storage.ts";
import { isLoopback, parseAddress } from "../../runtime/transport/address.ts";
import type { ServeOptions } from "./options.ts";

export const MIB = 2 ** 20;

/**
 * Converts the options to node settings, or returns the conflict on the left. `token` is the client token, if it is
 * given as a value.
 */
export function settingsOf(options: ServeOptions, token?: string): Either<Problem, RaftKvSettings> {
  const placement = placementOf(options);
  if (E.isLeft(placement)) return placement;
  if (options.electionMs < 4 * options.heartbeatMs) {
    return refused("Cannot use --election-ms: it must be at least four times --heartbeat-ms.");
  }
  const tls = peerTlsOf(options);
  if (E.isLeft(tls)) return tls;
  const clientTls = clientTlsOf(options);
  if (E.isLeft(clientTls)) return clientTls;
  const exposure = token === undefined ? whyUnprotected(options) : null;
  if (exposure !== null) return refused(exposure);
  const memoryBytes = options.memoryMib === undefined ? containerMemory() : options.memoryMib * MIB;
  if (memoryBytes < MIN_MEMORY_BYTES) return refused(`--memory-mib must be at least 256, got ${options.memoryMib}.`);
  return E.right({
    ...options,
    memoryBytes,
    ...placement.right,
    compactBytes: compactBytes(options, memoryBytes),
    tls: tls.right,
    clientTls: clientTls.right,
    token,
  });
}

function peerTlsOf({ tlsCa: ca, tlsCert: cert, tlsKey: key }: ServeOptions): Either<Problem, RaftKvSettings["tls"]> {
  if (ca !== undefined && cert !== undefined && key !== undefined) return E.right({ ca, cert, key });
  return [ca, cert, key].every((file) => file === undefined)
    ? E.right(undefined)
    : refused("Cannot use TLS: --tls-ca, --tls-cert and --tls-key must be given together.");
}

function clientTlsOf(
  { clientTlsCa, clientTlsCert: cert, clientTlsKey: key, tlsCa }: ServeOptions,
): Either<Problem, RaftKvSettings["clientTls"]> {
  if (cert !== undefined && key !== undefined) return E.right({ ca: clientTlsCa ?? tlsCa ?? cert, cert, key });
  return [clientTlsCa, cert, key].every((file) => file === undefined)
    ? E.right(undefined)
    : refused("Cannot use TLS for clients: --client-tls-cert and --client-tls-key must both be given.");
}

/** Checks that the node is placed either by `--id` and `--cluster` or by `--discover`, and picks its listen address. */
function placementOf(
  { advertise, cluster, discover, ephemeralMember, expect, id, join, listen }: ServeOptions,
): Either<Problem, Pick<RaftKvSettings, "listen" | "placement">> {
  if (discover !== undefined) {
    if (id !== undefined || cluster !== undefined || join) {
      return refused("Cannot use --discover with --id, --cluster or --join: discovery assigns the id and the cluster.");
    }
    const address = listen ?? advertise;
    if (address === undefined) return refused("--discover requires --listen, such as --listen 0.0.0.0:7001.");
    return E.right({
      listen: address,
      placement: { peers: discover, expect, ...ephemeralMember && { ephemeralMember } },
    });
  }
  if (ephemeralMember) return refused("--ephemeral-member requires --discover.");
  if (expect !== undefined) return refused("--expect requires --discover.");
  if (id === undefined || cluster === undefined) {
    return refused("Either --id and --cluster, or --discover, is required.");
  }
  const address = listen ?? cluster.get(id);
  if (address !== undefined) return E.right({ listen: address, placement: { id, cluster } });
  return refused(
    `Cannot start node ${id}: it is not in --cluster. To join an existing cluster, pass --join and --listen.`,
  );
}

/**
 * Each recording file starts with the whole log and at least two are kept, so the log may take an eighth of the limit.
 */
function compactBytes({ compactMib, record, recordMib }: ServeOptions, memoryBytes: number): number | undefined {
  if (record === undefined || recordMib === undefined) {
    return compactMib === undefined ? undefined : compactMib * MIB;
  }
  return Math.min(compactMib ?? memoryShares(memoryBytes).log / MIB, recordMib / 8) * MIB;
}

/** How clients without a token could get more access than the options intend. Null if they cannot. */
function whyUnprotected(options: ServeOptions): string | null {
  if (options.readTokenFile !== undefined && options.tokenFile === undefined) {
    return "--read-token-file requires --token-file, or clients without a token could still write.";
  }
  for (const [flag, address] of [["--resp", options.resp], ["--http", options.http]] as const) {
    if (address === undefined || !isExposed(address, options)) continue;
    return `Cannot listen on ${address} (${flag}): anyone could read and write. Use --token-file, a loopback address, or --insecure.`;
  }
  return null;
}

/** Whether remote clients could connect without a token. */
function isExposed(address: Address, { insecure, tokenFile }: ServeOptions): boolean {
  const isLocal = pipe(parseAddress(address), E.exists(({ hostname }) => isLoopback(hostname)));
  return !isLocal && tokenFile === undefined && !insecure;
}
