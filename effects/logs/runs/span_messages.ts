// Counts how often each message is sent and received in each span of a test output. A span reaches from one line
// `raftfold: test NAME` to the next. If one run receives a message that only another run has sent, `span_runs.ts` takes
// the two for one run.
import type { PeerMessage } from "../../../core/message.ts";
import { entryOf } from "../../base/collections/entry_of.ts";
import { forEachSent, isFromPeer } from "../../../core/message_origin.ts";
import { MessageKeys } from "../../wire/message_keys.ts";
import { type LogEvent, peerMessageOf } from "../events/log_event.ts";
import type { LogFold } from "../fold/log_fold.ts";
import type { TestSpan } from "../parse/numbered/test_spans.ts";
import { dataDigestOf } from "../parse/process_log.ts";

/** A message, by the hash of its content, and a span in which it was sent or received. */
interface MessageInSpan {
  readonly key: number;
  readonly span: TestSpan;
}

/** How often one message was sent and received. */
interface Copies {
  sent: number;
  received: number;
}

export class SpanMessages {
  readonly #keys = new MessageKeys();
  /** For each span with steps, its messages by their keys. */
  readonly #bySpan = new Map<TestSpan, Map<number, Copies>>();

  hasSteps(span: TestSpan): boolean {
    return this.#bySpan.has(span);
  }

  /** Passes the event to `fold`, and counts the message that it delivers and those that it causes. */
  count(span: TestSpan, event: LogEvent, fold: LogFold): void {
    const messages = entryOf(this.#bySpan, span, () => new Map());
    const copiesOf = (message: PeerMessage): Copies =>
      entryOf(messages, this.#keys.hashOf(message, message.to) + dataDigestOf(message), noCopies);

    const received = peerMessageOf(event);
    if (received !== null) copiesOf(received).received++;
    for (const { outbox } of fold.take(event)) {
      forEachSent(outbox, (message) => {
        if (isFromPeer(message)) copiesOf(message).sent++;
      });
    }
  }

  /** The messages that a run sends more often than it receives them, and those that it receives but never sends. */
  unmatchedIn(
    runs: readonly (readonly TestSpan[])[],
  ): { readonly inFlight: MessageInSpan[]; readonly unsent: MessageInSpan[] } {
    const inFlight: MessageInSpan[] = [];
    const unsent: MessageInSpan[] = [];
    for (const run of runs) {
      const totals = this.#totalsOf(run);
      for (const span of run) {
        for (const [key, copies] of this.#bySpan.get(span) ?? []) {
          const total = entryOf(totals, key, noCopies);
          if (total.sent === 0) unsent.push({ key, span });
          else if (copies.sent > 0 && total.sent > total.received) inFlight.push({ key, span });
        }
      }
    }
    return { inFlight, unsent };
  }

  #totalsOf(run: readonly TestSpan[]): Map<number, Copies> {
    const totals = new Map<number, Copies>();
    for (const span of run) {
      for (const [key, { received, sent }] of this.#bySpan.get(span) ?? []) {
        const total = entryOf(totals, key, noCopies);
        total.sent += sent;
        total.received += received;
      }
    }
    return totals;
  }
}

function noCopies(): Copies {
  return { sent: 0, received: 0 };
}
