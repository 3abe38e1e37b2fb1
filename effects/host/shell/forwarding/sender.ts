// The sender's side of the protocol in core/host/forwarding.ts. With the option, a leader's own requests pass through
// here too, so that they survive its replacement and keep their order.
import * as E from "fp-ts/lib/Either.js";
import { type NodeId, proposal } from "../../../../core/entry.ts";
import {
  BACKOFF_DRAIN,
  backoffAfterAnswer,
  type BatchHeader,
  bytesOf,
  countUncertain,
  indexBeforeBatch,
  isMember,
  MAX_WAITING,
  mustWait,
  type ProposeBatch,
  type ProposeBatchResponse,
  type ReadBatch,
  type ReadBatchResponse,
  repeatTicks,
  routeOf,
} from "../../../../core/host/forwarding.ts";
import { weightOf } from "../../../../core/host/snapshots.ts";
import { randomName, systemRandom } from "../../../runtime/random/random.ts";
import type { Driver, Result } from "../driver.ts";
import { failure, type Outcome } from "../failures.ts";
import type { Network } from "../network.ts";
import { append, isPending, outcomeOf, read, stateAt } from "../procedures.ts";
import { type Batch, finishAll, type Procedure, type Request, type Requests } from "../requests.ts";

const REFUSALS: Readonly<Record<"Unsupported" | "Removed", Outcome<never>>> = {
  Unsupported: E.left({
    type: "NotLeader",
    message:
      "The leader runs without the option forward. Send the request to the leader, or give all nodes that option.",
  }),
  Removed: E.left({ type: "NotLeader", message: "This node has been removed. Send the request to a member." }),
};
const UNCERTAIN: Outcome<never> = E.left({
  type: "Unknown",
  message:
    "The leader was replaced before it answered, and the command may be in the log. Read the state to learn the outcome.",
});

/** A message that is repeated until it is answered, or until its batch has ended. */
interface Unanswered<Message> {
  readonly message: Message;
  readonly batch: Batch;
  readonly firstSentAt: number;
  lastSentAt: number;
  copies: number;
}

interface UnansweredProposals extends Unanswered<ProposeBatch> {
  readonly requests: readonly Request[];
  /** An index before the batch's entries. */
  readonly before: number;
  /** The entries that were applied after that index. They may include the batch, whose answer can be slower. */
  readonly seen: Map<number, Result>;
  seenWeight: number;
}

/** A batch whose place in a leader's log is known. */
interface Appended {
  readonly batch: Batch;
  readonly requests: readonly Request[];
  readonly term: number;
  readonly first: number;
  settled: number;
}

export class ForwardingSender {
  readonly #driver: Driver;
  readonly #requests: Requests;
  readonly #network: Network;
  /** Not from the host's `random`, whose seed would give a restarted node the same id. */
  readonly #id: string = randomName(systemRandom, 12);
  readonly #learned = { offeredTerm: 0, endedTerm: 0, wasMember: false };
  #lastNumber = 0;
  #ticks = 0;
  /** In ticks. See `repeatTicks`. */
  #backoff = 0;
  /** For how long batches of proposals have followed each other to one leader without a pause. */
  #busyTicks = 0;
  // A node's batches are in this order: the appended ones, the unanswered one, the returned ones, and the new ones. The
  // first two kinds all have the same term.
  #appended: Appended[] = [];
  #proposing: UnansweredProposals | null = null;
  /** Batches that have provably had no effect. */
  #returned: Batch[] = [];
  #reading: Unanswered<ReadBatch> & { index?: number } | null = null;

  constructor(driver: Driver, requests: Requests, network: Network) {
    this.#driver = driver;
    this.#requests = requests;
    this.#network = network;
  }

  *propose(batch: Batch): Procedure<never> {
    while (!this.#submit(batch)) yield "proposals sendable";
    while (true) yield "proposals settled"; // `advance` ends the requests
  }

  *read(batch: Batch): Procedure<unknown> {
    while (true) {
      const route = routeOf(this.#driver.node, this.#learned);
      if (route === "Unsupported" || route === "Removed") return REFUSALS[route];
      if (route === "Local") {
        batch.ticket = this.#requests.newTicket(); // the reducer answers each ticket once (rule 8)
        const state = yield* read(this.#driver, batch);
        if (E.isRight(state) || this.#driver.node.role === "leader") return state;
      } else if (route === "Wait" || isWanted(this.#reading)) {
        yield "reads sendable";
      } else {
        batch.phase = "closed"; // a later read may follow a write that this index does not include
        const reading: Unanswered<ReadBatch> & { index?: number } = this.#start(batch, {
          type: "ReadBatch",
          ...this.#header(route),
        });
        this.#reading = reading;
        while (reading.index === undefined && this.#isCurrent(reading.message)) yield "read forwarded";
        this.#reading = null;
        if (reading.index !== undefined) return yield* stateAt(this.#driver, reading.index);
      }
    }
  }

  /** The leader of the node's current term has offered forwarding. */
  offered(): void {
    this.#learned.offeredTerm = this.#driver.node.term;
  }

  receive(response: ProposeBatchResponse | ReadBatchResponse): void {
    const answers = ({ number }: BatchHeader): boolean => response.sender === this.#id && response.number === number;
    if (response.type === "ReadBatchResponse") {
      if (this.#reading !== null && answers(this.#reading.message)) this.#reading.index = response.index;
      return;
    }
    if (this.#proposing === null || !answers(this.#proposing.message)) return;
    const { batch, copies, firstSentAt, message: { term }, requests, seen } = this.#proposing;
    this.#backoff = backoffAfterAnswer(this.#ticks - firstSentAt, copies);
    this.#proposing = null;
    if (typeof response.answer === "number") {
      this.#appended.push({ batch, requests, term, first: response.answer, settled: 0 });
      return this.#settleAppended(seen);
    }
    this.#return([batch]);
    if (response.answer === "NotLeader") this.#learned.endedTerm = term;
    else finishAll(batch, failure("Overloaded"));
  }

  tick(): void {
    this.#ticks++;
    this.#busyTicks = isWanted(this.#proposing) && this.#isCurrent(this.#proposing.message) ? this.#busyTicks + 1 : 0;
    // A batch that has ended would otherwise keep its commands in memory for as long as an earlier one waits.
    this.#appended = this.#appended.filter(isWanted);
    if (this.#proposing === null) this.#backoff -= BACKOFF_DRAIN;
    for (const one of [this.#proposing, this.#reading]) {
      if (!isWanted(one) || !this.#isCurrent(one.message)) continue;
      const bytes = one.message.type === "ProposeBatch" ? bytesOf(one.message.commands) : 0;
      const wait = repeatTicks(this.#driver.node, one.copies, bytes, this.#backoff);
      if (this.#ticks < one.lastSentAt + wait) continue;
      this.#backoff = Math.max(this.#backoff, 2 * wait);
      this.#send(one);
    }
  }

  /** Call once in each turn, before the new requests start. */
  advance(): void {
    this.#learned.wasMember ||= isMember(this.#driver.node, this.#driver.node.id);
    this.#settleAppended(this.#driver.results);
    if (!isWanted(this.#proposing)) this.#proposing = null;
    else this.#watch(this.#proposing);
    while (this.#returned.length > 0 && this.#submit(this.#returned[0])) this.#returned.shift();
  }

  /** Returns false if the batch must wait. Otherwise it has been appended, sent or ended. */
  #submit(batch: Batch): boolean {
    const { node, writes } = this.#driver;
    const route = routeOf(node, this.#learned);
    if (route === "Unsupported" || route === "Removed") {
      finishAll(batch, REFUSALS[route]);
      return true;
    }
    const hasUnsettled = this.#proposing !== null || (this.#appended[0]?.term ?? node.term) !== node.term;
    if (route === "Wait" || hasUnsettled || mustWait(node, writes.isWriting)) return false;
    if (this.#busyTicks >= node.options.electionTick) this.#requests.shedLate(batch);
    const requests = [...batch.requests];
    if (requests.length === 0) return true;
    batch.phase = "submitted";
    if (route === "Local") {
      const appended = append(this.#driver, this.#requests.newTicket(), requests.map(({ data }) => proposal(data)));
      if (E.isLeft(appended)) finishAll(batch, appended);
      else this.#appended.push({ batch, requests, term: node.term, first: appended.right.index, settled: 0 });
    } else {
      const message: ProposeBatch = {
        type: "ProposeBatch",
        ...this.#header(route),
        commands: requests.map(({ data }) => data),
      };
      const watch = { before: indexBeforeBatch(node), seen: new Map(), seenWeight: 0 };
      this.#proposing = { ...this.#start(batch, message), requests, ...watch };
    }
    return true;
  }

  #settleAppended(results: ReadonlyMap<number, Result>): void {
    for (; this.#appended.length > 0; this.#appended.shift()) {
      const head = this.#appended[0];
      for (; head.batch.requests.size > 0; head.settled++) {
        const entry = { index: head.first + head.settled, term: head.term };
        if (isPending(this.#driver, entry)) return;
        const outcome = outcomeOf(this.#driver, entry, results);
        if (E.isLeft(outcome) && outcome.left.type === "Replaced") return this.#returnAll();
        head.requests[head.settled].finish(outcome);
      }
    }
  }

  /** Follows the log for an unanswered batch, and settles it when a later term begins. */
  #watch(proposing: UnansweredProposals): void {
    const { before, message, requests, seen } = proposing;
    const { applied, results } = this.#driver;
    for (const [index, result] of results) {
      // Entries that are left out make an outcome unknown, as a snapshot does.
      if (index > before && (proposing.seenWeight += weightOf(result.entry)) <= 2 * MAX_WAITING.bytes) {
        seen.set(index, result);
      }
    }
    if (applied.term <= message.term) return;
    const uncertain = countUncertain(message, before, [...seen.values()].map(({ entry }) => entry), applied);
    for (const request of requests.slice(0, uncertain)) request.finish(UNCERTAIN);
    this.#returnAll();
  }

  /** All later commands follow one that is not in the log, so they are not in it either. */
  #returnAll(): void {
    this.#return([...this.#appended, this.#proposing].flatMap((one) => one?.batch ?? []));
    this.#appended = [];
    this.#proposing = null;
  }

  #return(batches: readonly Batch[]): void {
    for (const batch of batches) batch.phase = "closed";
    this.#returned = [...batches, ...this.#returned];
  }

  #header(to: NodeId): BatchHeader {
    const { id: from, term } = this.#driver.node;
    return { from, to, term, sender: this.#id, number: ++this.#lastNumber };
  }

  #isCurrent({ term, to }: BatchHeader): boolean {
    return this.#driver.node.term === term && routeOf(this.#driver.node, this.#learned) === to;
  }

  #start<Message extends ProposeBatch | ReadBatch>(batch: Batch, message: Message): Unanswered<Message> {
    const unanswered = { message, batch, firstSentAt: this.#ticks, lastSentAt: this.#ticks, copies: 0 };
    this.#send(unanswered);
    return unanswered;
  }

  #send(one: Unanswered<ProposeBatch | ReadBatch>): void {
    one.copies++;
    one.lastSentAt = this.#ticks;
    this.#network.send(one.message);
  }
}

/** Whether any request of its batch still waits. */
function isWanted<A extends { readonly batch: Batch }>(one: A | null): one is A {
  return one !== null && one.batch.requests.size > 0;
}
