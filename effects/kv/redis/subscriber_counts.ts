// Counts the subscribers of all nodes, for `PUBSUB`. Subscriptions are not in the log, so each count asks every member.
//
// A question is a kind of topic, a filter and its names. An answer is a sequence of names, each with its number of subscribers.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import type { Bytes } from "../../../core/entry.ts";
import type { Clock } from "../../base/clock/clock.ts";
import type { Logger } from "../../base/logging/logger.ts";
import { limitRepeats } from "../../base/logging/repeats.ts";
import { NodeHandle, type NodeInternals } from "../../runtime/node/api.ts";
import { Reader } from "../../wire/reader.ts";
import { encode } from "../../wire/writer.ts";
import { matchesGlob } from "../engine/glob.ts";
import { error, type ErrorReply } from "../engine/reply.ts";
import { asLatin1 } from "../engine/words.ts";
import type { TopicKind } from "./client_state.ts";
import type { RespNode } from "./node_access.ts";
import type { Subscriptions } from "./subscriptions.ts";

/** Both are indexed by wire code. `matching` takes one pattern, or none for all topics. */
const KINDS = ["channel", "pattern", "shard"] as const;
const FILTERS = ["named", "matching"] as const;

/** The topics that have subscribers, by `asLatin1` of their names. */
export type Counts = ReadonlyMap<string, { readonly name: Bytes; readonly count: number }>;

const NO_MAJORITY = error("CLUSTERDOWN cannot count the subscribers, because no majority of the voters has answered");
const TOO_LARGE = error("ERR the names are too many to send between the nodes; ask for fewer");

export class SubscriberCounts {
  readonly #questions: NodeInternals["questions"] | undefined;
  readonly #subscriptions: Subscriptions;
  readonly #logger: Logger;

  constructor(node: RespNode, subscriptions: Subscriptions, clock: Clock, logger: Logger) {
    // A program's own stand-in for a node cannot reach the peers.
    const questions = node instanceof NodeHandle ? node.questions : undefined;
    this.#questions = questions;
    this.#subscriptions = subscriptions;
    this.#logger = limitRepeats(logger, { clock, everyMs: 60_000 });
    questions?.answerers.add(this.#answer);
  }

  close(): void {
    this.#questions?.answerers.delete(this.#answer);
  }

  /** A minority that is down or cut off gets no messages, so leaving out its subscribers keeps the command available. */
  async count(
    kind: TopicKind,
    filter: typeof FILTERS[number],
    names: readonly Bytes[],
  ): Promise<Either<ErrorReply, Counts>> {
    const question = encode(names, (writer) => {
      writer.u8(KINDS.indexOf(kind));
      writer.u8(FILTERS.indexOf(filter));
      for (const name of names) writer.bytes(name);
    });
    if (this.#questions === undefined) return E.right(sumOf([this.#answer(question)]));
    const { given, isTooLarge, outdated, reachesMajority, silent } = await this.#questions.askAll(question);
    if (isTooLarge) return E.left(TOO_LARGE);
    if (!reachesMajority) return E.left(NO_MAJORITY);
    if (silent.length + outdated.length > 0) {
      const fields = { silent: silent.join(", "), outdated: outdated.join(", ") };
      this.#logger.log(
        "warn",
        "PUBSUB leaves out the subscribers of nodes that are silent or run an older release",
        fields,
      );
    }
    return E.right(sumOf(given));
  }

  readonly #answer = (question: Bytes): Bytes => {
    const reader = new Reader(question);
    const kind = KINDS[reader.u8()];
    const filter = FILTERS[reader.u8()];
    const names: Bytes[] = [];
    while (reader.rest > 0) names.push(reader.bytes());
    const topics = filter === "named"
      ? [...new Map(names.map((name) => [asLatin1(name), name])).values()]
      : this.#subscriptions.names(kind).filter((topic) => names.every((pattern) => matchesGlob(pattern, topic)));
    return encode(topics, (writer) => {
      for (const topic of topics) {
        writer.bytes(topic);
        writer.varint(this.#subscriptions.countOf(kind, topic));
      }
    });
  };
}

function sumOf(answers: readonly Bytes[]): Counts {
  const counts = new Map<string, { readonly name: Bytes; readonly count: number }>();
  for (const reader of answers.map((answer) => new Reader(answer))) {
    while (reader.rest > 0) {
      const name = reader.bytes();
      const key = asLatin1(name);
      counts.set(key, { name, count: (counts.get(key)?.count ?? 0) + reader.varint() });
    }
  }
  return counts;
}
