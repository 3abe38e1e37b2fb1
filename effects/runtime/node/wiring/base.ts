/**
 * Builds the services that all other components use.
 *
 * @module
 */
import { Journal } from "../../diagnosis/journal.ts";
import { logObservation } from "../../diagnosis/log_observation.ts";
import { THRESHOLDS } from "../../diagnosis/thresholds.ts";
import { randomName } from "../../random/random.ts";
import { ClientReplies } from "../requests.ts";
import { Events } from "../events.ts";
import { LeaderClient } from "../peer_rpc.ts";
import { PeerNetwork } from "../peer_network.ts";
import { Persistence } from "../persistence.ts";
import { PauseDetector } from "../ticker.ts";
import type { BaseParts, NodeParts, StartedNode } from "./parts.ts";

export function baseParts<Command, Reply, Query, Answer>(
  parts: StartedNode<Command, Reply, Query, Answer>,
  node: () => NodeParts<Command, Reply, Query, Answer>,
): BaseParts<Command, Reply, Query, Answer> {
  const { engine, identity, settings, storage, system } = parts;
  const { clock, electionMs, logger, meters, random, requestTimeoutMs: timeoutMs, tickMs } = settings;
  const stopping = new AbortController();
  const network = new PeerNetwork(identity.id, system, clock, 3 * tickMs);
  const journal = new Journal({ clock, tell: (observation) => logObservation(identity.id, observation, logger) });
  const { starts: count, crashes, stoppedAt } = parts.start.metadata;
  const downMs = stoppedAt === null ? 0 : Math.max(0, journal.now - stoppedAt);
  if (count > 1) journal.add({ type: "Started", start: count, crashes }, downMs);
  const leads = (): boolean => engine.node.role === "leader";
  const pauseDetector = new PauseDetector({ clock, journal, leads, limitMs: Math.max(electionMs / 2, 2 * tickMs) });
  const persistence = new Persistence({
    engine,
    storage,
    send: (message) => network.send(message),
    clock: { now: () => pauseDetector.awakeMs() },
    journal,
    meters,
    slowMs: tickMs,
    journalMs: THRESHOLDS.slowSyncMs,
  });
  const transport = () => network.transport;
  let tickets = 0;
  const run = randomName(random);
  return {
    ...parts,
    events: new Events(),
    journal,
    stopping,
    pauseDetector,
    persistence,
    network,
    run,
    leaderClient: new LeaderClient({ run, clock, timeoutMs, transport, signal: stopping.signal }),
    replies: new ClientReplies<Reply>(engine, system, { about: (id) => node().clients.about(id) }),
    ticket: () => ++tickets,
  };
}
