/**
 * Builds the components for membership and incoming peer traffic.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { limitRepeats } from "../../logging/repeats.ts";
import { serveLeaderRequest } from "../leader/serve_leader_request.ts";
import { AddressChanges, Membership } from "../membership.ts";
import { ClientDirectory, CLIENTS_SINCE_MINOR } from "../client_directory.ts";
import { ClusterGuard } from "../admission.ts";
import { Joins } from "../discovery.ts";
import { PeerHandler } from "../inbound.ts";
import type { NodeEvent } from "../raft_node.ts";
import { SelfWatch } from "../self_watch.ts";
import type { MemberParts, NodeParts } from "./parts.ts";

export function memberParts<Command, Reply, Query, Answer>(
  parts: Omit<NodeParts<Command, Reply, Query, Answer>, keyof MemberParts<Reply>>,
  node: () => NodeParts<Command, Reply, Query, Answer>,
): MemberParts<Reply> {
  const { applier, clocks, engine, events, identity, journal, leaderClient, network, persistence, proposals } = parts;
  const { replies, settings, start, stopping: { signal }, storage, system } = parts;
  const { clock, electionMs, logger, requestTimeoutMs: timeoutMs, tickMs } = settings;
  const emit = (event: NodeEvent): void => events.emit(event);
  const transport = () => network.transport;
  const applied = (): number => applier.index;
  const clients = new ClientDirectory({
    engine,
    client: leaderClient,
    canReceive: (id): boolean => cluster.speaks(id, CLIENTS_SINCE_MINOR) && network.isConnected(id),
    own: () => settings.clients(system.addresses.get(identity.id)),
    logger: limitRepeats(logger, { clock, everyMs: 60_000 }),
  });
  const membership = new Membership<Reply>({
    engine,
    clock,
    timeoutMs,
    rejected: replies.rejected,
    system,
    heardAt: (id) => cluster.heardAt(id),
    propose: (entry, options) => proposals.enqueue(entry, options, E.right),
    stopping: signal,
    tickMs,
  });

  const cluster: ClusterGuard = new ClusterGuard({
    ...{ applied, emit, engine, identity, journal, network, settings, start, storage, system },
    client: leaderClient,
    wantSync: (durable) => persistence.wantSync(durable),
    append: (entry) => void proposals.append([entry]),
    connected(id, session, starts): void {
      selfWatch.connected(id, session, starts);
      clients.connected(id);
      clocks.connected(id);
    },
  });
  const joins = new Joins({ cluster, engine, identity, membership, network, settings, system });
  const peerHandler = new PeerHandler({
    integrity: () => node().integrity,
    engine,
    cluster,
    rounds: network.rounds,
    storage,
    serve: (request) => serveLeaderRequest(node(), request),
  });
  const selfWatch = new SelfWatch({
    engine,
    clock,
    journal,
    waiting: () => proposals.size,
    applied,
    transport,
    clockAheadMs: (id) => clocks.aheadOf(id),
    roundTripMs: (id) => clocks.roundTripTo(id),
    electionMs,
  });
  const addressChanges = new AddressChanges({
    engine,
    clock,
    network,
    report: (leader, id, address) =>
      leader === identity.id ? membership.move(id, address) : leaderClient.ask(leader, { type: "Moved", id, address }),
    followerDelayMs: 2 * electionMs,
  });

  return { cluster, joins, peerHandler, membership, clients, addressChanges, selfWatch };
}
