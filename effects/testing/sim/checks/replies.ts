/**
 * Checks the replies that clients have received.
 *
 * @module
 */
import type { ReportViolation } from "./guarantees.ts";
import { describeOperation } from "./order.ts";
import type { ClientOperation, Write } from "../../history/client_operation.ts";
import type { Sequence } from "./sequence.ts";
import { show } from "./values.ts";
import { equalBytes } from "../../../runtime/bytes.ts";

/** Checks the replies to all writes. `Sequence` has already checked that no command is applied twice. */
export function checkAllReplies<C, R, Q, A>(
  operations: readonly ClientOperation<C, R, Q, A>[],
  sequence: Sequence<C>,
  report: ReportViolation,
): void {
  for (const operation of operations) if (operation.type === "Write") checkReplies(operation, sequence, report);
}

/** Checks the responses to one write against the applied sequence. */
export function checkReplies<C, R>(operation: Write<C, R>, sequence: Sequence<C>, report: ReportViolation): void {
  const position = sequence.positionOf(operation.number);
  if (operation.ok === false && position > 0) {
    report(
      "Rejected Is Not Applied",
      `${describeOperation(operation)} was rejected but applied as command ${position}`,
    );
  }
  for (const { node, reply, bytes } of operation.replies) {
    if (position === 0) {
      report("Lasting Writes", `node ${node} acknowledged ${describeOperation(operation)}, but no node has applied it`);
    } else if (!equalBytes(bytes, sequence.commands[position - 1].reply)) {
      const sentence = `node ${node} replied ${show(reply)} to ${
        describeOperation(operation)
      }, but the state machine gave a different reply`;
      report("Right Replies", sentence);
    }
  }
}
