/**
 * Converts entry outcomes and leader responses into results for clients.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import type { Engine } from "../engine.ts";
import type { LeaderResponse } from "../leader/leader_requests.ts";
import type { EntryOutcome } from "../machine/entry_outcome.ts";
import type { SystemState } from "../machine/system_state.ts";
import type { ClientDirectory } from "../members/client_directory.ts";
import type { ProposalRejected, ProposeError, WhyRejected } from "../raft_node.ts";

export class ClientReplies<Reply> {
  readonly #engine: Engine;
  readonly #system: SystemState;
  readonly #clients: Pick<ClientDirectory, "about">;
  #whyStopped: string | undefined;

  constructor(engine: Engine, system: SystemState, clients: Pick<ClientDirectory, "about">) {
    this.#engine = engine;
    this.#system = system;
    this.#clients = clients;
  }

  /** Makes later rejections explain why the node stopped. */
  stopped(why: string): void {
    this.#whyStopped = why;
  }

  /** Builds a rejection that names the current leader, if known. */
  readonly rejected = (reason: WhyRejected, message = this.#whyStopped): ProposalRejected => {
    const { addresses } = this.#system;
    const leader = pipe(
      this.#engine.node.lead,
      O.map((id) => ({ id, address: O.fromNullable(addresses.get(id)), ...this.#clients.about(id) })),
    );
    const rejection: ProposalRejected = { type: "Rejected", reason, leader };
    return message === undefined ? rejection : { ...rejection, message };
  };

  /** The state machine's reply, if the entry held a command that was applied. */
  readonly reply = (outcome: EntryOutcome<Reply>): Either<ProposeError, Reply> => {
    switch (outcome.type) {
      case "Replied":
        return E.right(outcome.reply);
      case "SessionExpired":
      case "TooManyKeys":
      case "KeyReused":
        return E.left(this.rejected(outcome.type));
      case "AlreadyAcknowledged":
        return E.left({
          type: "Unknown",
          message: "An earlier attempt was applied, but its reply is no longer cached.",
        });
      case "ReplyUnreadable":
        return E.left({
          type: "Unknown",
          message: `The command was applied, but its cached reply cannot be decoded: ${outcome.message}`,
        });
      case "Nothing":
        return E.left(this.rejected("InvalidRequest", "The leader cannot read the command."));
      case "Opened":
      case "Closed":
      case "Reconfigured":
        return E.left({ type: "Unknown", message: "The entry holds no command." });
    }
  };

  /** The id of the session that the entry opened. */
  readonly session = (outcome: EntryOutcome<Reply>): Either<ProposeError, number> =>
    outcome.type === "Opened" ? E.right(outcome.session) : E.left(
      outcome.type === "TooManyKeys"
        ? this.rejected(outcome.type)
        : { type: "Unknown", message: "No session was opened." },
    );

  /** Converts the response to a forwarded request. Without a response, the outcome is unknown. */
  readonly ofLeader = (response: Option<Either<WhyRejected, LeaderResponse>>): Either<ProposeError, LeaderResponse> =>
    pipe(
      response,
      O.match(
        (): Either<ProposeError, LeaderResponse> => E.left({ type: "Unknown", message: "The leader did not answer." }),
        E.mapLeft(this.rejected),
      ),
    );
}
