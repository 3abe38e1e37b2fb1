// `tie-breaker`: runs a voter for a cluster of `replicate` or `runOnLeader`, until it receives a signal.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import { refused } from "../../base/input/bad_input.ts";
import { createDataDir } from "../../base/input/data_dir.ts";
import { jsonLogger, textLogger } from "../../base/logging/writers.ts";
import type { MonitorOptions } from "../../runtime/node/contract/monitor_options.ts";
import { attempt, type Problem, reasonOf } from "../../base/problem.ts";
import {
  type ClusterMember,
  type DiscoveringMemberOptions,
  type MemberOptions,
  startTieBreaker,
} from "../../embedded/mod.ts";
import { isLoopback, parseAddress } from "../../runtime/transport/address.ts";
import { type ExitCode, Failure } from "../exit_code.ts";
import type { Output } from "../terminal/output.ts";
import { listenForSignals } from "../terminal/signals.ts";
import { TOKEN_VARIABLE } from "./client_token.ts";
import { readVariable, type TieBreakerOptions } from "./options.ts";

/** Runs `tie-breaker`. Exits with 0 after a graceful shutdown, 1 if the node fails, and 2 if it cannot start. */
export function tieBreaker(options: TieBreakerOptions, output: Output): TaskEither<Problem, ExitCode> {
  const json = options.json || !output.terminal;
  const wall = (): string => new Date().toISOString();
  const logger = (json ? jsonLogger : textLogger)(output.err, { level: options.logLevel, wall });
  return pipe(
    TE.fromEither(memberOptionsOf(options, readVariable(TOKEN_VARIABLE)?.trim() || undefined)),
    TE.tap(() => TE.fromEither(createDataDir(options.data, "--data"))),
    TE.flatMap((settings) =>
      TE.bracket(
        TE.fromIO(() => listenForSignals(() => Deno.exit(1))),
        ({ first }) => runUntil(first, { ...settings, logger }, (member) => output.out(describeReady(member, json))),
        ({ close }) => TE.fromIO(close),
      )
    ),
  );
}

function runUntil(
  signal: Promise<Deno.Signal>,
  settings: MemberOptions | DiscoveringMemberOptions,
  onReady: (member: ClusterMember) => void,
): TaskEither<Problem, ExitCode> {
  return pipe(
    // The start may wait for the other members. The node has promised nothing by then, so a signal just ends it.
    attempt(() => Promise.race([startTieBreaker(settings), signal.then(() => null)])),
    TE.flatMap((member): TaskEither<Problem, ExitCode> => {
      if (member === null) return TE.right(0);
      onReady(member);
      void signal.then(member.close);
      return TE.tryCatch(() => member.stopped.then(() => 0), (error) => new Failure(reasonOf(error)));
    }),
  );
}

function describeReady({ node }: ClusterMember, json: boolean): string {
  const { address: peer, id } = node.status();
  return json ? JSON.stringify({ ready: true, id, peer }) : `Tie-breaker ${id} is running. Peer address: ${peer}`;
}

/** Converts the flags to the options that the application's processes have, or returns the conflict on the left. */
function memberOptionsOf(
  options: TieBreakerOptions,
  token?: string,
): Either<Problem, MemberOptions | DiscoveringMemberOptions> {
  const { acceptJoins, address, cluster, data, electionMs, expect, heartbeatMs, id, insecure, join, listen } = options;
  const { fastFailover, tlsCa: ca, tlsCert: cert, tlsKey: key } = options;
  const tls = ca !== undefined && cert !== undefined && key !== undefined ? { ca, cert, key } : undefined;
  if (tls === undefined && [ca, cert, key].some(isGiven)) {
    return refused("Cannot use TLS: --tls-ca, --tls-cert and --tls-key must be given together.");
  }
  if (id === undefined && (address ?? listen) === undefined) {
    return refused("Either --id or --address is required, to say which entry of --cluster is this machine.");
  }
  if (id !== undefined && expect !== undefined) return refused("Cannot use --expect with --id.");
  if (join && (id === undefined || address === undefined)) return refused("--join requires --id and --address.");
  const timing = { electionMs, fastFailover, heartbeatMs };
  const common = { ...timing, acceptJoins, address, dataDir: data, insecure, join, listen, tls };
  return pipe(
    monitorOf(options, token),
    E.map((monitor) =>
      id === undefined
        ? { ...common, monitor, cluster: [...cluster.values()], expect }
        : { ...common, monitor, cluster, id }
    ),
  );
}

function monitorOf(options: TieBreakerOptions, environmentToken?: string): Either<Problem, MonitorOptions | undefined> {
  const { insecure, monitor: listen, monitorAdvertise: advertise, readTokenFile, tlsCa, tokenFile } = options;
  const { monitorTlsCa: ca, monitorTlsCert: cert, monitorTlsKey: key } = options;
  if (listen === undefined) {
    const dependents = [advertise, tokenFile, readTokenFile, ca, cert, key];
    return dependents.some(isGiven)
      ? refused("The token files and the --monitor-* options require --monitor.")
      : E.right(undefined);
  }
  const tls = cert !== undefined && key !== undefined ? { ca: ca ?? tlsCa ?? cert, cert, key } : undefined;
  if (tls === undefined && [ca, cert, key].some(isGiven)) {
    return refused("Cannot use TLS for --monitor: --monitor-tls-cert and --monitor-tls-key must both be given.");
  }
  const token = tokenFile === undefined ? environmentToken : { file: tokenFile };
  const isLocal = pipe(parseAddress(listen), E.exists(({ hostname }) => isLoopback(hostname)));
  if (token === undefined && !isLocal && !insecure) {
    return refused(
      `Cannot listen on ${listen} (--monitor): anyone could download the data. Use --token-file, a loopback address, or --insecure.`,
    );
  }
  const readToken = readTokenFile === undefined ? undefined : { file: readTokenFile };
  return E.right({ listen, advertise, insecure, readToken, tls, token });
}

function isGiven(value: unknown): boolean {
  return value !== undefined;
}
