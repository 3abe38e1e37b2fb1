// Carries out the effects of core/host/forwarding/leader.ts.
import { proposal } from "../../../../core/entry.ts";
import { E, O } from "../../../../core/fp_ts.ts";
import {
  type LeaderEffect,
  type LeaderInput,
  type LeaderState,
  NEW_LEADER,
  stepLeader,
} from "../../../../core/host/forwarding/leader.ts";
import type { ProposeBatch, ReadBatch } from "../../../../core/host/forwarding/protocol.ts";
import type { Driver } from "../driver.ts";
import type { Network } from "../network.ts";
import { append, confirmRead } from "../procedures.ts";
import type { Requests } from "../requests.ts";
import type { Submit } from "../batch.ts";

export class ForwardingLeader {
  readonly #driver: Driver;
  readonly #requests: Requests;
  readonly #network: Network;
  readonly #confirmRead: Submit<number>;
  #state: LeaderState = NEW_LEADER;

  constructor(driver: Driver, requests: Requests, network: Network) {
    this.#driver = driver;
    this.#requests = requests;
    this.#network = network;
    this.#confirmRead = requests.submitter((batch) => confirmRead(driver, batch));
  }

  give(input: LeaderInput): void {
    const [state, outbox] = stepLeader(this.#state, input);
    this.#state = state;
    for (const effect of outbox) this.#execute(effect);
  }

  #execute(effect: LeaderEffect): void {
    switch (effect.type) {
      case "Send":
        return this.#network.send(effect.message);
      case "Append":
        return this.#append(effect.batch);
      case "Confirm":
        void this.#confirm(effect.read);
        return;
    }
  }

  #append(batch: ProposeBatch): void {
    const appended = append(this.#driver, this.#requests.newTicket(), batch.commands.map((data) => proposal(data)));
    // Raft can only refuse for its own limit, `raft.maxUncommittedSize`.
    const answer = E.isRight(appended) ? appended.right.index : "Overloaded";
    this.give({ type: "Appended", view: this.#driver.view, batch, answer });
  }

  async #confirm(read: ReadBatch): Promise<void> {
    const index = O.getRight(await this.#confirmRead());
    this.give({ type: "Confirmed", view: this.#driver.view, read, index });
  }
}
