// Runs one call, which is a single request or a `MULTI` transaction, atomically and within the cluster's limits. The
// journal counts what the call uses, and records how to undo its writes.
import * as O from "fp-ts/lib/Option.js";
import type { Bytes } from "../../../core/entry.ts";
import { DATA_COMMANDS } from "../commands/mod.ts";
import { hasChanged } from "../commands/server.ts";
import { MAX_REPLY_BYTES } from "../machine/answer_query.ts";
import { GrowthMeter } from "../machine/growth_meter.ts";
import { SHARED_LIMIT } from "../machine/journal.ts";
import { WORD_BYTES } from "../machine/cluster_limits.ts";
import type { Call } from "./call.ts";
import { fitsArity } from "./command_table.ts";
import { Context, type DataCommand, type Environment } from "./context.ts";
import { AllowanceExceeded, LimitExceeded, unknownCommand, wrongArity } from "./errors.ts";
import { error, type ErrorReply, integer, list, NO_LIST, type RespReply, sizeOfReply } from "./reply.ts";
import { countSteps, isSteps, type Steps } from "./steps.ts";

/**
 * Runs a call. If it exceeds a limit, it is rolled back and answered with an error. `usedMemory` is the memory that the
 * earlier calls of its log entry hold.
 */
export function* runCall(
  environment: Environment,
  call: Call,
  { isReadOnly = false, usedMemory = 0 } = {},
): Steps<RespReply> {
  const { changes, space, writes } = environment;
  const changesBefore = changes.length;
  const context = new Context(environment, DATA_COMMANDS, call);
  space.journal.beginCall(isReadOnly ? space.limits.forReads : space.limits.current, usedMemory);
  const meter = call.allowance && !isReadOnly ? new GrowthMeter(call.allowance, space) : null;
  space.journal.meter = meter;
  try {
    if (!call.multi && call.requests.length !== 1) {
      return error("ERR a call without multi must have exactly one request");
    }
    if (call.watched !== undefined) {
      const changedKeys = yield* countSteps(call.watched, (key) => hasChanged(space, key));
      if (changedKeys > 0) return NO_LIST;
    }
    if (call.multi) return yield* runTransaction(context, meter, isReadOnly);

    const work = startRequest(context, call.requests[0], isReadOnly);
    const reply = isSteps(work) ? yield* work : work;
    // A single string is exempt, so that every stored value can be read.
    if (reply.type !== "Bulk") checkReplySize(sizeOfReply(reply));
    meter?.settle();
    return poppedExpiringKey(context) ? withDeadline(reply, context) : reply;
  } catch (cause) {
    if (!(cause instanceof LimitExceeded)) throw cause;
    yield* space.journal.rollBack();
    changes.length = changesBefore;
    writes?.splice(0);
    return limitReply(call, cause);
  } finally {
    space.journal.commit();
  }
}

/** Runs the requests of a `MULTI`, and returns the list of their replies. */
function* runTransaction(context: Context, meter: GrowthMeter | null, isReadOnly: boolean): Steps<RespReply> {
  const replies: RespReply[] = [];
  let bytes = 0;
  for (const request of context.call.requests) {
    const work = startRequest(context, request, isReadOnly);
    const reply = isSteps(work) ? yield* work : work;
    bytes += sizeOfReply(reply);
    checkReplySize(bytes);
    if (poppedExpiringKey(context)) return withDeadline(reply, context);
    replies.push(reply);
    yield;
  }
  meter?.settle();
  return list(replies);
}

/** Returns the request's reply, or the steps that produce it. */
function startRequest(context: Context, request: readonly Bytes[], isReadOnly: boolean): RespReply | Steps<RespReply> {
  context.space.journal.borrow(WORD_BYTES * request.length);
  const command = resolveCommand(request, isReadOnly);
  return "run" in command ? context.run(command, request) : command;
}

function checkReplySize(bytes: number): void {
  if (bytes > MAX_REPLY_BYTES) throw new LimitExceeded(`the reply would be larger than ${MAX_REPLY_BYTES >> 20} MiB`);
}

/** Whether the call is a blocking pop, which has a ticket, and has popped from a key with a TTL. */
function poppedExpiringKey({ call, poppedDeadline }: Context): boolean {
  return call.ticket !== undefined && poppedDeadline < Infinity;
}

/** The reply that `Call.ticket` describes. */
function withDeadline(reply: RespReply, { poppedDeadline }: Context): RespReply {
  return { type: "Push", items: [reply, integer(poppedDeadline)] };
}

function limitReply(call: Call, cause: LimitExceeded): ErrorReply {
  if (cause instanceof AllowanceExceeded) {
    return error(`DISKFULL not executed: a disk is nearly full, and ${cause.message}.`);
  }
  const code = cause.message.startsWith(SHARED_LIMIT) ? "TRYAGAIN" : "ERR";
  return error(`${call.multi ? "EXECABORT Transaction discarded:" : code} ${cause.message}; nothing was changed`);
}

/** Finds a request's command, or returns the error with which the request is rejected. */
export function resolveCommand(request: readonly Bytes[], isReadOnly = false): DataCommand | ErrorReply {
  if (request.length === 0) return error("ERR a request must have a command name");
  const found = DATA_COMMANDS.commandOf(request);
  if (O.isNone(found)) return unknownCommand(request);
  const { spec, fullName } = found.value;
  if (!fitsArity(spec, request.length)) return wrongArity(fullName);
  return isReadOnly && spec.isWrite ? error(`ERR '${fullName}' is a write: propose it as a Run command`) : spec;
}
