// Builds synthetic histories, including impossible ones, to test the checks themselves.
import { assertEquals, AssertionError } from "@std/assert";
import * as O from "fp-ts/lib/Option.js";
import { entryAt, ORIGIN } from "../../../core/entry.ts";
import {
  DEFAULT_OPTIONS,
  type Entry,
  type EntryId,
  type Follower,
  type Leader,
  type Leadership,
  Log,
  type Message,
  type Node,
  ofVoters,
  type Outbox,
  type PeerMessage,
  proposal,
} from "../../../core/mod.ts";
import { ownProgress, unknownProgress } from "../../../core/progress.ts";
import { NO_FACTS, NO_LEASE, NO_SUCCESSION } from "../../../core/roles.ts";
import { type Check, type HostView, Violation } from "../../../effects/testing/invariants/mod.ts";

/** Fields that override those of a new node. */
export type NodeParts = Partial<Omit<Follower, "role" | "own">>;

/** A host whose node the test sets directly. */
class TestHost implements HostView {
  incarnation = 0;
  node: Node | null = null;

  constructor(readonly id: number) {}

  log(): Log {
    return this.node === null ? Log.after() : this.node.log;
  }
}

/** Feeds events of nodes 1 to 5 to one check. */
export class History {
  readonly hosts: readonly TestHost[] = [1, 2, 3, 4, 5].map((id) => new TestHost(id));

  constructor(readonly check: Check) {}

  start(node: Node, outbox: Outbox = []): this {
    const host = this.#host(node.id);
    host.incarnation++;
    host.node = node;
    this.check.started?.(host, node, outbox, this);
    return this;
  }

  /** The node becomes `after`; one that was never started starts first. */
  step(after: Node, message: Message = { type: "Beat" }, outbox: Outbox = []): this {
    const host = this.#host(after.id);
    const before = this.#before(host);
    host.node = after;
    this.check.stepped?.({ host, before, message, after, outbox }, this);
    return this;
  }

  /** Sends messages. */
  release(...messages: readonly PeerMessage[]): this {
    for (const message of messages) this.check.released?.(message, this.#host(message.from), this);
    return this;
  }

  /** Crashes a node. Losing the disk also wipes it. */
  lose(id: number, what: "power" | "disk"): this {
    const host = this.#host(id);
    host.node = null;
    this.check.crashed?.(host, this);
    if (what === "disk") this.check.wiped?.(host, this);
    return this;
  }

  /** Audits a disk that holds this node's persistent state. */
  audit({ id, term, vote, commit, log }: Node): this {
    this.check.audited?.({ hardState: O.some({ term, vote, commit }), log }, this.#host(id), this);
    return this;
  }

  #before(host: TestHost): Node {
    if (host.node !== null) return host.node;
    const node = follower(host.id);
    this.start(node);
    return node;
  }

  #host(id: number): TestHost {
    return this.hosts[id - 1];
  }
}

/** A follower in a cluster of nodes 1 to 3. */
export function follower(id: number, parts: NodeParts = {}): Follower {
  return {
    role: "follower",
    id,
    options: DEFAULT_OPTIONS,
    configuration: ofVoters(1, 2, 3),
    snapshot: O.none,
    term: 0,
    vote: O.none,
    lead: O.none,
    log: Log.after(),
    stable: 0,
    pendingSnapshot: O.none,
    commit: 0,
    applied: 0,
    electionElapsed: 0,
    timeout: O.none,
    heldReads: [],
    election: NO_FACTS,
    own: null,
    ...parts,
  };
}

/** A leader in a cluster of nodes 1 to 3. */
export function leader(id: number, parts: NodeParts = {}, own: Partial<Leadership> = {}): Leader {
  const common = follower(id, parts);
  const progress = common.configuration.members.map((member) => member === id ? ownProgress(0) : unknownProgress(1));
  return {
    ...common,
    role: "leader",
    vote: O.some(id),
    lead: O.some(id),
    own: {
      heartbeatElapsed: 0,
      transfer: O.none,
      pendingConfIndex: 0,
      uncommittedSize: 0,
      reads: { confirmed: 0, pending: [], acks: [] },
      lease: NO_LEASE,
      succession: NO_SUCCESSION,
      progress,
      ...own,
    },
  };
}

/** An entry whose one-byte command is derived from its position by default. */
export function entry(index: number, term: number, command: number = 16 * index + term): Entry {
  return entryAt(proposal(Uint8Array.of(command)), index, term);
}

/** A configuration change of `term` at `index`. */
export function change(index: number, term: number): Entry {
  return entryAt(proposal(Uint8Array.of(index), "confChangeV2"), index, term);
}

/** A log with these entry terms, starting after `snapshot`. */
export function logOf(terms: readonly number[], snapshot: EntryId = ORIGIN): Log {
  return Log.of(snapshot, terms.map((term, i) => entry(snapshot.index + i + 1, term)));
}

/** A vote of `from` in `term`. */
export function vote(from: number, to: number, term: number, granted = true): PeerMessage {
  return { type: "RequestVoteResponse", from, to, term, granted };
}

/** An acknowledgement by `from` to the leader `to` of `term`. */
export function ack(from: number, to: number, term: number, index: number): PeerMessage {
  return { type: "AppendResponse", from, to, term, index, hint: O.none };
}

/** Returns the detail of the violation that `run` throws. */
export function violationOf(run: () => unknown): string {
  try {
    run();
  } catch (error) {
    if (error instanceof Violation) return error.sentence;
    throw error;
  }
  throw new AssertionError("expected a violation");
}

/** Asserts that `run` throws a violation with this detail. */
export function assertViolation(run: () => unknown, sentence: string): void {
  assertEquals(violationOf(run), sentence);
}
