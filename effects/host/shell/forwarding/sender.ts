// Gives the program's requests to core/host/forwarding/sender.ts, and carries out its effects.
import { proposal } from "../../../../core/entry.ts";
import { E } from "../../../../core/fp_ts.ts";
import {
  awaitedBatches,
  mayPropose,
  mayRead,
  newSender,
  nextReturned,
  oldestAppended,
  type SenderEffect,
  type SenderInput,
  type SenderState,
  stepSender,
} from "../../../../core/host/forwarding/sender.ts";
import type { BatchResponse } from "../../../../core/host/forwarding/protocol.ts";
import { isProbablyRemoved, routeOf } from "../../../../core/host/forwarding/route.ts";
import type { PeerMessage, Ticket } from "../../../../core/message.ts";
import { randomName, systemRandom } from "../../../base/random/random.ts";
import type { Driver } from "../driver.ts";
import { FAILURES } from "../failures.ts";
import type { Network } from "../network.ts";
import { answerReads, append, read } from "../procedures.ts";
import type { Requests } from "../requests.ts";
import { type Batch, finishAll, type Procedure, type Request } from "../batch.ts";
import type { Settings } from "../settings.ts";
import { Shedder } from "./shedder.ts";

/** A batch that the reducer has been given. */
interface Submission {
  readonly batch: Batch;
  /** The requests at their positions in the input, including those that have ended since. */
  readonly requests: readonly Request[];
  readIndex?: number;
}

export class ForwardingSender {
  readonly #driver: Driver;
  readonly #requests: Requests;
  readonly #network: Network;
  readonly #submissions = new Map<Ticket | undefined, Submission>();
  #state: SenderState;
  readonly #shedder: Shedder;
  /** The number of responses of each type. A late one counts too, because it shows that the network carries batches. */
  readonly #responses = { ProposeBatchResponse: 0, ReadBatchResponse: 0 };

  constructor(driver: Driver, requests: Requests, network: Network, settings: Settings) {
    // The id is not from the host's `random`, whose seed would give a restarted node the same one (FWD-4).
    this.#state = newSender(randomName(systemRandom, 12), driver.view);
    this.#shedder = new Shedder(requests, settings);
    this.#driver = driver;
    this.#requests = requests;
    this.#network = network;
  }

  get isProbablyRemoved(): boolean {
    return isProbablyRemoved(this.#driver.view, this.#state);
  }

  *propose(batch: Batch): Procedure<never> {
    while (!this.#propose(batch)) yield "proposals sendable";
    while (true) yield "proposals settled"; // the reducer's effects end the requests
  }

  /** Reads locally while this node leads, and otherwise asks the leader for an index. A new leader starts it over. */
  *read(batch: Batch): Procedure<unknown> {
    const driver = this.#driver;
    while (true) {
      const { view } = driver;
      if (view.isLeader) {
        batch.ticket = this.#requests.newTicket(); // Raft answers each ticket once (rule 8)
        const state = yield* read(driver, batch);
        if (E.isRight(state) || driver.node.role === "leader") return state;
      } else if (mayRead(this.#state, view)) {
        batch.phase = "closed"; // a later read may follow a write that this index does not include
        const submission = this.#register(batch);
        this.#give({ type: "Read", view, ticket: batch.ticket });
        do yield "read forwarded"; while (this.#state.reading?.ticket === batch.ticket);
        this.#unregister(batch);
        if (submission.readIndex !== undefined) return yield* this.#answerAt(batch, submission.readIndex);
      } else {
        yield "reads sendable";
      }
    }
  }

  /** Call before Raft handles a message of a leader. */
  hear(message: PeerMessage, isOffer: boolean): void {
    const hasMore = message.type === "Append" && message.commit > message.prev.index + message.entries.length;
    this.#give({ type: "Heard", view: this.#driver.view, message: { term: message.term, isOffer, hasMore } });
  }

  receive(response: BatchResponse): void {
    this.#responses[response.type]++;
    if (response.type === "ProposeBatchResponse" && typeof response.answer === "number") {
      this.#requests.futileWork.appendedAt = response.answer;
    }
    this.#give({ type: "Response", view: this.#driver.view, response });
  }

  tick(): void {
    const { view } = this.#driver;
    const awaited = awaitedBatches(this.#state, view);
    this.#shedder.tick(awaited.some(({ type }) => type === "ProposeBatch"));
    this.#give({ type: "Tick", view });
    for (const message of awaited) {
      this.#driver.stalls.observe(message.type, this.#responses[`${message.type}Response`], message);
    }
  }

  /** Call once in each turn, before the new requests start. */
  advance(): void {
    this.#give({ type: "Advance", view: this.#driver.view, results: this.#driver.results });
    this.#abandonEnded(oldestAppended);
    while (true) {
      this.#abandonEnded(nextReturned);
      const returned = this.#submissions.get(nextReturned(this.#state));
      if (returned === undefined || !this.#propose(returned.batch)) return;
    }
  }

  /** Removes the batches that have ended while an older one was still waiting. */
  #abandonEnded(oldest: (state: SenderState) => Ticket | undefined): void {
    for (let ticket = oldest(this.#state); ticket !== undefined; ticket = oldest(this.#state)) {
      if (this.#submissions.has(ticket)) return;
      this.#give({ type: "Abandon", ticket });
    }
  }

  #give(input: SenderInput): void {
    const [state, outbox] = stepSender(this.#state, input);
    this.#state = state;
    for (const effect of outbox) this.#execute(effect);
  }

  /** Returns false if the batch must wait. */
  #propose(batch: Batch): boolean {
    const { view } = this.#driver;
    if (!mayPropose(this.#state, view, batch.ticket)) return false;
    const isForwarded = typeof routeOf(view, this.#state) === "number"; // the route is then the leader's id
    if (isForwarded) this.#shedder.prepare(batch);
    if (batch.requests.size === 0) return true;
    batch.phase = "submitted";
    const commands = this.#register(batch).requests.map(({ data }) => data);
    this.#give({ type: "Propose", view, ticket: batch.ticket, commands });
    return true;
  }

  *#answerAt(batch: Batch, index: number): Procedure<unknown> {
    while (this.#driver.applied.index < index) {
      if (routeOf(this.#driver.view, this.#state) === "Removed") return FAILURES.Removed;
      yield "read applied";
    }
    return yield* answerReads(this.#driver, batch);
  }

  /** Links the batch to its ticket, so that effects find it, and tells the reducer when its last request has ended. */
  #register(batch: Batch): Submission {
    const submission: Submission = { batch, requests: [...batch.requests] };
    this.#submissions.set(batch.ticket, submission);
    const sentAt = this.#requests.ticks;
    batch.onFinish = (request, outcome) => {
      if (batch.phase === "submitted") this.#shedder.count(request, outcome, sentAt);
      if (batch.requests.size > 0) return;
      this.#unregister(batch);
      this.#give({ type: "Abandon", ticket: batch.ticket });
    };
    return submission;
  }

  #unregister(batch: Batch): void {
    this.#submissions.delete(batch.ticket);
    batch.onFinish = null;
  }

  #execute(effect: SenderEffect): void {
    if (effect.type === "Send") return this.#network.send(effect.message);
    const { ticket } = effect;
    const submission = this.#submissions.get(ticket);
    if (submission === undefined) return; // an earlier effect has ended its last request
    const { batch, requests } = submission;
    switch (effect.type) {
      case "Append": {
        const appended = append(
          this.#driver,
          this.#requests.newTicket(),
          effect.commands.map((data) => proposal(data)),
        );
        if (E.isLeft(appended)) return finishAll(batch, appended);
        const { index: first, term } = appended.right;
        return this.#give({ type: "Appended", batch: { ticket, term, first, count: requests.length } });
      }
      case "Settle":
        return requests[effect.position]?.finish(
          E.isRight(effect.outcome) ? effect.outcome : FAILURES[effect.outcome.left],
        );
      case "Refuse":
        batch.phase = "closed";
        return finishAll(batch, FAILURES[effect.why]);
      case "Return":
        batch.phase = "closed";
        return;
      case "ReadAt":
        submission.readIndex = effect.index;
    }
  }
}
