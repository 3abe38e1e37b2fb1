// A cheap digest of the state after every step, which locates the first diverging step. It covers the fields that steps
// usually change, and only the length and ends of lists. The complete state is hashed periodically.
import * as O from "fp-ts/lib/Option.js";
import type { Configuration } from "../../core/configuration.ts";
import type { ElectionState, Leadership, Lease, Node, ReadRequest, Succession, Votes } from "../../core/node.ts";
import type { Options } from "../../core/options.ts";
import type { Inflights } from "../../core/inflights.ts";
import type { Progress } from "../../core/progress.ts";
import type { Snapshot } from "../../core/snapshot.ts";
import { writeConfiguration } from "../wire/configuration.ts";
import { ELECTION, hasElectionState, LEASE, SUCCESSION } from "../wire/election.ts";
import { ROLE_NAMES } from "../wire/names.ts";
import { writeOptions } from "../wire/options.ts";
import { writeSnapshot } from "../wire/snapshot.ts";
import { Writer } from "../wire/writer.ts";
import { Hasher } from "../wire/hash.ts";
import type { LogHash } from "./log_hash.ts";

/** Caches the hash of a rarely changing value by object identity. */
class CachedHash<A> {
  #value: A | null = null;
  readonly #hash = new Hasher();

  readonly #compute: (hasher: Hasher, value: A) => void;

  constructor(compute: (hasher: Hasher, value: A) => void) {
    this.#compute = compute;
  }

  addTo(hasher: Hasher, value: A): void {
    if (value !== this.#value) {
      this.#value = value;
      this.#hash.reset();
      this.#compute(this.#hash, value);
    }
    hasher.word(this.#hash.high());
    hasher.word(this.#hash.low());
  }
}

/** Adds successive states to a hash chain. */
export class StateDigest {
  readonly #writer = new Writer(256);
  readonly #options = new CachedHash((hasher, value: Options) => this.#addEncoded(hasher, value, writeOptions));
  readonly #configuration = new CachedHash((hasher, value: Configuration) =>
    this.#addEncoded(hasher, value, writeConfiguration)
  );
  readonly #snapshot = new CachedHash((hasher, value: Snapshot) => this.#addEncoded(hasher, value, writeSnapshot));
  readonly #pending = new CachedHash((hasher, value: Snapshot) => this.#addEncoded(hasher, value, writeSnapshot));
  readonly #election = new CachedHash((hasher, value: ElectionState) =>
    this.#addEncoded(hasher, value, ELECTION.write)
  );
  readonly #lease = new CachedHash((hasher, value: Lease) => this.#addEncoded(hasher, value, LEASE.write));
  readonly #succession = new CachedHash((hasher, value: Succession) =>
    this.#addEncoded(hasher, value, SUCCESSION.write)
  );
  readonly #progress: CachedHash<Progress>[] = [];
  readonly #hasher = new Hasher();
  #last: Node | null = null;
  readonly #log: LogHash;

  /** `log` must track the node's log. */
  constructor(log: LogHash) {
    this.#log = log;
  }

  /** Clears the cached state, so that later digests do not depend on earlier ones. */
  restart(): void {
    this.#last = null;
  }

  /** Adds `node` to `chain`. */
  state(chain: Hasher, node: Node): void {
    if (node !== this.#last) { // many steps leave the state unchanged
      this.#last = node;
      this.#hasher.reset();
      this.#addFields(this.#hasher, node);
    }
    chain.word(this.#hasher.high());
    chain.word(this.#hasher.low());
  }

  #addFields(hasher: Hasher, node: Node): void {
    hasher.word(ROLE_NAMES.code(node.role));
    hasher.number(node.id);
    this.#options.addTo(hasher, node.options);
    this.#configuration.addTo(hasher, node.configuration);
    this.#addOptional(hasher, this.#snapshot, node.snapshot);
    hasher.number(node.term);
    hasher.optional(node.vote);
    hasher.optional(node.lead);
    hashPair(hasher, node.log.snapshot.index, node.log.snapshot.term);
    hashPair(hasher, node.log.last.index, node.log.last.term);
    this.#log.changes(hasher);
    hasher.number(node.stable);
    this.#addOptional(hasher, this.#pending, node.pendingSnapshot);
    hasher.number(node.commit);
    hasher.number(node.applied);
    hasher.number(node.electionElapsed);
    hasher.optional(node.timeout);
    hashRequests(hasher, node.heldReads);
    this.#addRoleState(hasher, node);
    if (!hasElectionState(node)) return;
    this.#election.addTo(hasher, node.election);
    if (node.role !== "leader") return;
    this.#lease.addTo(hasher, node.own.lease);
    this.#succession.addTo(hasher, node.own.succession);
  }

  #addRoleState(hasher: Hasher, node: Node): void {
    switch (node.role) {
      case "follower":
        return;
      case "preCandidate":
      case "candidate":
        hashVotes(hasher, node.own);
        return;
      case "leader":
        this.#addLeadership(hasher, node.own);
        return;
    }
  }

  #addLeadership(hasher: Hasher, own: Leadership): void {
    hasher.number(own.heartbeatElapsed);
    if (O.isNone(own.transfer)) {
      hasher.word(0);
    } else {
      hasher.word(1);
      hasher.number(own.transfer.value.transferee);
      hasher.optional(own.transfer.value.ticket);
    }
    hasher.number(own.pendingConfIndex);
    hasher.number(own.uncommittedSize);
    hasher.number(own.reads.confirmed);
    hasher.word(own.reads.pending.length);
    if (own.reads.pending.length > 0) {
      const { index, request } = own.reads.pending[own.reads.pending.length - 1];
      hasher.number(index);
      hashRequest(hasher, request);
    }
    hasher.word(own.reads.acks.length);
    for (const { from, position } of own.reads.acks) hashPair(hasher, from, position);
    hasher.word(own.progress.length);
    for (let i = 0; i < own.progress.length; i++) {
      if (i === this.#progress.length) this.#progress.push(new CachedHash(hashProgress));
      this.#progress[i].addTo(hasher, own.progress[i]);
    }
  }

  #addOptional<A>(hasher: Hasher, cached: CachedHash<A>, option: O.Option<A>): void {
    if (O.isNone(option)) {
      hasher.word(0);
    } else {
      hasher.word(1);
      cached.addTo(hasher, option.value);
    }
  }

  #addEncoded<A>(hasher: Hasher, value: A, write: (writer: Writer, value: A) => void): void {
    this.#writer.reset();
    write(this.#writer, value);
    hasher.bytes(this.#writer.view());
  }
}

function hashVotes(hasher: Hasher, votes: Votes): void {
  hasher.word(votes.length);
  for (const { from, granted } of votes) {
    hasher.number(from);
    hasher.boolean(granted);
  }
}

function hashRequests(hasher: Hasher, requests: readonly ReadRequest[]): void {
  hasher.word(requests.length);
  if (requests.length > 0) hashRequest(hasher, requests[requests.length - 1]);
}

function hashRequest(hasher: Hasher, request: ReadRequest): void {
  if (request.type === "ReadIndex") {
    hasher.word(0);
    hasher.number(request.ticket);
  } else {
    hasher.word(1);
    hashPair(hasher, request.from, request.to);
    hasher.number(request.term);
  }
  hasher.bytes(request.context);
}

function hashProgress(hasher: Hasher, progress: Progress): void {
  hasher.number(progress.match);
  hasher.number(progress.next);
  hasher.number(progress.sentCommit);
  hasher.boolean(progress.recentActive);
  switch (progress.state) {
    case "probe":
      hasher.word(0);
      hasher.boolean(progress.paused);
      return;
    case "replicate":
      hasher.word(1);
      hasher.boolean(progress.paused);
      hashInflights(hasher, progress.inflights);
      return;
    case "snapshot":
      hasher.word(2);
      hasher.number(progress.pendingSnapshot);
      return;
  }
}

// Hashes the totals and the oldest element, which do not depend on the queue's internal layout.
function hashInflights(hasher: Hasher, { count, bytes, front }: Inflights): void {
  hasher.number(count);
  hasher.number(bytes);
  if (front !== null) hashPair(hasher, front.index, front.bytes);
}

function hashPair(hasher: Hasher, first: number, second: number): void {
  hasher.number(first);
  hasher.number(second);
}
