// The leader's side of the protocol in core/host/forwarding.ts. It holds at most one batch and one read for each member.
import * as E from "fp-ts/lib/Either.js";
import { type NodeId, proposal } from "../../../../core/entry.ts";
import {
  admit,
  type Answer,
  type Answered,
  type BatchHeader,
  isMember,
  mustWait,
  type ProposeBatch,
  type ReadBatch,
} from "../../../../core/host/forwarding.ts";
import type { Driver } from "../driver.ts";
import type { Network } from "../network.ts";
import { append, confirmRead } from "../procedures.ts";
import type { Requests, Submit } from "../requests.ts";

export class ForwardingLeader {
  readonly #driver: Driver;
  readonly #requests: Requests;
  readonly #network: Network;
  readonly #confirmRead: Submit<number>;
  /** A batch that another replaces here is lost, and its sender repeats it. */
  readonly #waiting = new Map<NodeId, ProposeBatch>();
  /** The latest read of each member for which one is being confirmed. */
  readonly #reads = new Map<NodeId, ReadBatch>();
  readonly #senders = new Map<NodeId, Map<string, Answered>>();
  #ledTerm = -1;

  constructor(driver: Driver, requests: Requests, network: Network) {
    this.#driver = driver;
    this.#requests = requests;
    this.#network = network;
    this.#confirmRead = requests.submitter((batch) => confirmRead(driver, batch));
  }

  propose(batch: ProposeBatch): void {
    if (isMember(this.#driver.node, batch.from)) this.#waiting.set(batch.from, batch);
  }

  /** A node that does not lead sends no answer. It must not relay the read, whose sender finds the next leader itself. */
  async read(request: ReadBatch): Promise<void> {
    const { from, number, sender } = request;
    if (!isMember(this.#driver.node, from)) return;
    const isConfirming = this.#reads.has(from);
    this.#reads.set(from, request);
    if (isConfirming) return;
    const index = await this.#confirmRead();
    const latest = this.#reads.get(from) ?? request;
    this.#reads.delete(from);
    // A read that has arrived meanwhile needs a confirmation that begins after it.
    if (latest.number !== number || latest.sender !== sender) this.read(latest);
    if (E.isRight(index)) this.#network.send({ type: "ReadBatchResponse", ...responseTo(request), index: index.right });
  }

  /** Call once in each turn. */
  advance(): void {
    const { node, writes } = this.#driver;
    if (node.role === "leader" && node.term !== this.#ledTerm) {
      this.#ledTerm = node.term;
      this.#senders.clear();
    }
    if (this.#waiting.size === 0 || mustWait(node, writes.isWriting)) return;
    for (const batch of this.#waiting.values()) this.#answer(batch);
    this.#waiting.clear();
  }

  #answer(batch: ProposeBatch): void {
    const senders = this.#senders.get(batch.from) ?? new Map<string, Answered>();
    const admission = admit(this.#driver.node, this.#ledTerm, senders, batch);
    if (admission.type === "Ignore") return;
    const answer = admission.type === "Append" ? this.#append(batch) : admission.answer;
    if (admission.type !== "Repeat") {
      this.#senders.set(batch.from, senders.set(batch.sender, { number: batch.number, answer }));
    }
    this.#network.send({ type: "ProposeBatchResponse", ...responseTo(batch), answer });
  }

  /** The reducer can only refuse for its own limit, `raft.maxUncommittedSize`. */
  #append({ commands }: ProposeBatch): Answer {
    const appended = append(this.#driver, this.#requests.newTicket(), commands.map((data) => proposal(data)));
    return E.isRight(appended) ? appended.right.index : "Overloaded";
  }
}

function responseTo({ from, number, sender, term, to }: BatchHeader): BatchHeader {
  return { from: to, to: from, term, sender, number };
}
