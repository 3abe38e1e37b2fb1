/**
 * Builds the components for membership and incoming peer traffic.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { limitRepeats } from "../../logging/repeats.ts";
import { serveLeaderRequest } from "../leader/serve_leader_request.ts";
import { AddressChanges } from "../members/address_changes.ts";
import { ClientDirectory, CLIENTS_SINCE_MINOR } from "../members/client_directory.ts";
import { Membership } from "../members/membership.ts";
import { PeerAdmission } from "../peer_admission.ts";
import { PeerHandler } from "../peer_handler.ts";
import type { NodeEvent } from "../raft_node.ts";
import { SelfWatch } from "../self_watch.ts";
import type { MemberParts, NodeParts } from "./parts.ts";

export function memberParts<Command, Reply, Query, Answer>(
  parts: Omit<NodeParts<Command, Reply, Query, Answer>, keyof MemberParts<Reply>>,
  node: () => NodeParts<Command, Reply, Query, Answer>,
): MemberParts<Reply> {
  const { applier, clocks, engine, events, identity, journal, leaderClient, network, persistence, proposals } = parts;
  const { replies, settings, stamping, stopping: { signal }, storage, system } = parts;
  const { clock, electionMs, logger, requestTimeoutMs: timeoutMs, tickMs } = settings;
  const emit = (event: NodeEvent): void => events.emit(event);
  const transport = () => network.transport;
  const applied = (): number => applier.index;
  const clients = new ClientDirectory({
    engine,
    client: leaderClient,
    hears: (id): boolean =>
      admission.speaks(id, CLIENTS_SINCE_MINOR) && transport()?.counters().get(id)?.connected === true,
    own: () => settings.clients(system.addresses.get(identity.id)),
    logger: limitRepeats(logger, { clock, everyMs: 60_000 }),
  });
  const membership = new Membership<Reply>({
    engine,
    clock,
    timeoutMs,
    rejected: replies.rejected,

    system,
    // Versions that cannot keep them are gone when the log has time.
    met: () => new Map(stamping.hasBegun ? [...admission.incarnations, [identity.id, identity.incarnation]] : []),
    propose: (entry, options) => proposals.enqueue(entry, options, E.right),
    stopping: signal,
    tickMs,
  });

  const admission = new PeerAdmission({
    engine,
    storage,
    wantSync: (durable) => persistence.wantSync(durable),
    emit,
    journal,
    met: (id, session) => selfWatch.connected(id, session),
    network,
    clients,
    replicated: system.incarnations,
    hasTime: (): boolean => stamping.hasBegun,
  });
  const peerHandler = new PeerHandler({
    engine,
    admission,
    rounds: network.rounds,
    storage,
    serve: (request) => serveLeaderRequest(node(), request),
    clock,
    // After a restart a node does not remember that it has heard from a leader, whose lease may still hold.
    silentUntil: engine.node.term > 0 ? clock.now() + electionMs : clock.now(),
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
    tell: (leader, id, address) =>
      leader === identity.id ? membership.move(id, address) : leaderClient.ask(leader, { type: "Moved", id, address }),
    patienceMs: 2 * electionMs,
  });

  return { admission, peerHandler, membership, clients, addressChanges, selfWatch };
}
