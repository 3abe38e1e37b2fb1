// Exchanges ballots (`core/confirm/confirmer.ts`) with the peers: their wire form, and when each peer gets one.
//
// Under load, only the leader and its followers exchange them, once for each batch. A tick sends every peer what it has missed,
// so that the followers can decide without their leader. An idle cluster sends none.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Ballot, Confirmer } from "../../../../core/confirm/confirmer.ts";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { decode, type Reader } from "../../../wire/reader.ts";
import { Slab } from "../../../wire/slab.ts";
import { Writer } from "../../../wire/writer.ts";
import { leaderOf } from "../state/engine.ts";
import { readResult } from "../state/results.ts";
import { type PeerParts, peersOf } from "./integrity_requests.ts";

/** A ballot as it is sent. Its seven numbers distinguish it from the six of a note (`reply_check.ts`). */
export interface SentBallot extends Ballot {
  /** The sender may have missed a ballot, and wants the next tick to send one. */
  readonly asks: boolean;
  /** The sender's callers wait for the receiver's votes, so those must not be delayed. */
  readonly isUrgent: boolean;
}

interface Link {
  /** The last ballot that the peer has got, or null if it needs one. */
  sent: Ballot | null;
  isUrgent: boolean;
  /** Whether this node has refused the peer's snapshot since the last ballot to it. */
  needsNews: boolean;
}

export class Ballots {
  readonly #parts: PeerParts;
  readonly #links = new Map<NodeId, Link>();
  readonly #writer = new Writer(64);
  readonly #slab = new Slab();
  /** The followers that have completed the leader's last majority. Waking the others would only cost CPU time. */
  #witnesses: readonly NodeId[] = [];

  constructor(parts: PeerParts) {
    this.#parts = parts;
    parts.network.track(this.#links);
    parts.network.timing.awaitsVoteOf = (peer) => parts.system.results.index > 0 && this.#isWitness(peer);
  }

  heard(from: NodeId, { asks, isUrgent }: SentBallot): void {
    const link = this.#linkTo(from);
    link.isUrgent = isUrgent;
    if (asks) link.sent = null;
  }

  /** Call when the node has a new vote. */
  voted(confirmer: Confirmer): void {
    const { node } = this.#parts.engine;
    if (node.role === "leader") return this.#sendToFollowers(confirmer, () => true);
    const leader = O.toNullable(leaderOf(node));
    if (leader !== null) this.#send(confirmer, leader, this.#linkTo(leader).isUrgent, false);
  }

  /** Call when more is confirmed. */
  confirmed(confirmer: Confirmer): void {
    const { configuration: { voters, votersOutgoing }, role } = this.#parts.engine.node;
    if (role !== "leader") return;
    const { peers, proof } = confirmer;
    this.#witnesses = [...voters, ...votersOutgoing].filter((id) => (peers.get(id)?.agreed.index ?? 0) >= proof.index);
    // Among up to three voters, the leader's vote and a follower's own are a majority.
    const isSmall = voters.length <= 3 && votersOutgoing.length === 0 && voters.includes(confirmer.id);
    this.#sendToFollowers(confirmer, (id) => !isSmall || !voters.includes(id));
  }

  /** Call on a new connection. Both sides may have missed a ballot, and a restarted peer has forgotten them all. */
  connected(confirmer: Confirmer, peer: NodeId): void {
    this.#links.delete(peer);
    this.#send(confirmer, peer, true, true);
  }

  askAgain(peer: NodeId): void {
    this.#linkTo(peer).needsNews = true;
  }

  /** With `isWaiting`, every peer is asked for its ballot. */
  tick(confirmer: Confirmer, isWaiting: boolean): void {
    for (const peer of peersOf(this.#parts)) {
      const { needsNews, sent } = this.#linkTo(peer);
      const asks = isWaiting || needsNews;
      const isKnown = sent?.vote === confirmer.vote && sent.confirmed === confirmer.confirmed;
      if (asks || !isKnown) this.#send(confirmer, peer, true, asks);
    }
  }

  #sendToFollowers(confirmer: Confirmer, isWanted: (id: NodeId) => boolean): void {
    const { engine: { node }, network: { timing } } = this.#parts;
    for (const id of node.configuration.members) {
      if (id !== node.id && isWanted(id)) this.#send(confirmer, id, timing.followersHaveClients, false);
    }
  }

  #isWitness(peer: NodeId): boolean {
    return this.#witnesses.length === 0 || this.#witnesses.includes(peer);
  }

  #send({ confirmed, proof, standing, vote }: Confirmer, to: NodeId, isUrgent: boolean, asks: boolean): void {
    const { cluster, engine: { node: { id: from, term } }, network } = this.#parts;
    // Before the first result, a peer may still run a release that does not know ballots.
    if (cluster.isRefused(to) || (vote.index === 0 && (standing !== "Awaiting" || !this.#hasResults))) return;
    const link = this.#linkTo(to);
    link.sent = { confirmed, proof, vote };
    link.needsNews &&= !asks;
    const writer = this.#writer;
    writer.reset();
    for (const field of [vote.index, vote.hash, confirmed, proof.index, proof.hash]) writer.varint(field);
    writer.varint(Number(asks));
    writer.varint(Number(this.#isWitness(to)));
    // A transport carries only the reducer's messages. Nodes forward no reads in that way, so this type is free.
    network.transport?.send({ type: "ForwardedReadIndex", from, to, term, context: this.#slab.copy(writer.view()) });
    network.timing.ballotSent(to, isUrgent);
  }

  get #hasResults(): boolean {
    return this.#parts.system.results.index > 0;
  }

  #linkTo(peer: NodeId): Link {
    let link = this.#links.get(peer);
    if (link === undefined) {
      link = { sent: null, isUrgent: true, needsNews: false };
      this.#links.set(peer, link);
    }
    return link;
  }
}

/** Returns null if `context` is not a ballot. */
export function decodeBallot(context: Bytes): SentBallot | null {
  const ballot = decode(context, readBallot);
  return E.isRight(ballot) ? ballot.right : null;
}

function readBallot(reader: Reader): SentBallot {
  return {
    vote: readResult(reader),
    confirmed: reader.varint(),
    proof: readResult(reader),
    asks: reader.varint() === 1,
    isUrgent: reader.varint() === 1,
  };
}
