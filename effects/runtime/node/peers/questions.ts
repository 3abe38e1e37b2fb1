// Lets a server on top of a node ask all members about what they keep outside the state, such as the subscriptions of their
// Redis clients. The node does not read a question or its answers.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import { concatBytes } from "../../../base/bytes.ts";
import { supports } from "../state/cluster_versions.ts";
import type { NodeContext } from "../state/engine.ts";
import type { PeerAdmission } from "./admission.ts";
import type { PeerNetwork } from "./peer_network.ts";
import type { PeerResult } from "./peer_requests.ts";
import type { PeerClient } from "./peer_rpc.ts";

interface QuestionsParts extends Pick<NodeContext, "engine" | "settings"> {
  readonly cluster: Pick<PeerAdmission, "versionsOf">;
  readonly network: Pick<PeerNetwork, "isConnected">;
  readonly rpc: PeerClient;
}

/** A member may run several servers, so their answers must stay readable when they are concatenated. */
export type Answerer = (question: Bytes) => Bytes;

export interface Answers {
  /** The answers of this node and of each peer that has given one. */
  readonly given: readonly Bytes[];
  /** The peers that are not connected, or have not answered in time. */
  readonly silent: readonly NodeId[];
  /** The peers whose release knows no questions. */
  readonly outdated: readonly NodeId[];
  /** Whether a peer's answer was too large to send. */
  readonly isTooLarge: boolean;
  /** Whether the silent peers are a minority of the voters. */
  readonly reachesMajority: boolean;
}

/** A larger answer would delay the heartbeats on its connection. */
const MAX_ANSWER_BYTES = 4 << 20;

export class Questions {
  readonly answerers: Set<Answerer> = new Set();
  readonly #parts: QuestionsParts;

  constructor(parts: QuestionsParts) {
    this.#parts = parts;
  }

  /** Resolves within about an election timeout. */
  async askAll(question: Bytes): Promise<Answers> {
    const { cluster, engine: { node: { configuration: { members, voters }, id } }, network, rpc, settings } =
      this.#parts;
    const peers = members.filter((member) => member !== id);
    const connected = peers.filter((peer) => network.isConnected(peer));
    const outdated = connected.filter((peer) => !supports(cluster.versionsOf(peer)?.version, "questions"));
    const given = [this.#ownAnswer(question)];
    const reached = new Set(outdated);
    let isTooLarge = false;
    await Promise.all(
      connected.filter((peer) => !reached.has(peer)).map(async (peer) => {
        const response = await rpc.ask(peer, { type: "Question", question }, { timeoutMs: settings.electionMs });
        if (O.isNone(response)) return;
        if (E.isLeft(response.value)) {
          isTooLarge ||= response.value.left === "TooLarge";
          return;
        }
        given.push(response.value.right);
        reached.add(peer);
      }),
    );
    const silent = peers.filter((peer) => !reached.has(peer));
    const reachesMajority = 2 * voters.filter((voter) => !silent.includes(voter)).length > voters.length;
    return { given, silent, outdated, isTooLarge, reachesMajority };
  }

  /** The response to a peer's question. */
  answer(question: Bytes): PeerResult<"Question"> {
    const answer = this.#ownAnswer(question);
    return answer.length > MAX_ANSWER_BYTES ? E.left("TooLarge") : E.right(answer);
  }

  #ownAnswer(question: Bytes): Bytes {
    return concatBytes([...this.answerers].map((answerer) => answerer(question)));
  }
}
