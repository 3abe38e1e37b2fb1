// Adapts the commands that run in the state machine (`../../commands/`) to the server. For each request, it chooses the
// action: a query, a typed command, a `Run` command, or a wait for a blocking command.
import * as E from "fp-ts/lib/Either.js";
import { NOT_BUSY } from "../../commands/scripts.ts";
import type { DataCommand, Translation } from "../../engine/context.ts";
import { replyOfError } from "../../engine/errors.ts";
import { error, integer, type RespReply } from "../../engine/reply.ts";
import { type Action, type PutBack, respond, runAlone } from "../action.ts";
import type { CommandContext, CommandSpec, ServerContext } from "../context.ts";
import type { RespRequest } from "../request_parser.ts";
import { container } from "./container.ts";

const POP_COMMAND = /^([lrs]pop|[lz]mpop|zpopm(in|ax)|lmove|rpoplpush)$/;
/** If a read takes longer than this, a script is assumed to be running. */
const BUSY_MS = 200;
const UNKILLABLE = error("UNKILLABLE a request is running on every replica; a script ends at script-max-instructions");

export function dataCommand(command: DataCommand): CommandSpec {
  if (command.subcommands !== undefined) {
    const { name, summary, since, group } = command;
    return container({ name, summary, since, group }, command.subcommands.map(dataCommand));
  }
  return { ...command, subcommands: undefined, data: command, interpret: interpreterOf(command) };
}

function interpreterOf(command: DataCommand): CommandSpec["interpret"] {
  const { flags, group, name, translate } = command;
  if (flags.includes("blocking")) return (request, context) => blockingAction(command, request, context);
  if (group === "scripting" && name === "kill") return (_, { server }) => runAlone(() => killScript(server));
  if (POP_COMMAND.test(name)) return (request, context) => popAction(command, request, context);
  return (request, context) => {
    // Only a `Run` entry carries the limit of APPEND.
    const isTyped = translate !== undefined && !(name === "append" && context.server.backend.machine.keepsCollections);
    if (!isTyped) return callAction(command, request, context);
    try {
      return typedAction(command, translate(request.slice(1), context.server.limits), request, context);
    } catch (cause) {
      return respond(replyOfError(cause));
    }
  };
}

function blockingAction(command: DataCommand, request: RespRequest, { client, server }: CommandContext): Action {
  const waiting = runAlone(() => server.blocked.serve(client, command, request));
  if (!command.isWrite) return waiting;
  return { ...waiting, putBack: (reply) => void server.blocked.pops.putBack(command, request, reply) };
}

function popAction(command: DataCommand, request: RespRequest, { client, server }: CommandContext): Action {
  // A client may pop to discard an element, and close its connection without reading the reply.
  const putBack: PutBack = (reply, wasDropped) => {
    if (wasDropped) server.blocked.pops.putBack(command, request, reply);
  };
  return { ...server.backend.callAction(server.backend.callOf([request], client)), putBack };
}

function typedAction(
  { group }: DataCommand,
  translation: Translation,
  request: RespRequest,
  { client, server }: CommandContext,
): Action {
  const { backend } = server;
  if (!backend.mayTranslate(translation.command)) return backend.callAction(backend.callOf([request], client));
  if (group !== "pubsub") return backend.typedAction(translation);
  return backend.typedAction({ ...translation, reply: () => receivers(request, server) });
}

function callAction({ group, isWrite }: DataCommand, request: RespRequest, { client, server }: CommandContext): Action {
  const { backend, blocked } = server;
  const call = backend.callOf([request], client);
  if (isWrite || (group === "scripting" && !backend.machine.keepsCollections)) return backend.callAction(call);
  // Redis serves woken clients before the next command, so a read must not see the elements that they are about to pop.
  if ((group === "list" || group === "sorted-set") && blocked.isServing) {
    return runAlone(async () => {
      await blocked.served();
      const [reply] = await backend.read([call], client.readOnly);
      return reply;
    });
  }
  return { type: "Read", call, stale: client.readOnly };
}

/** A script runs on every replica, so it cannot be stopped on one. The reply must not wait for it to end. */
async function killScript({ node }: ServerContext): Promise<RespReply> {
  const idle = await node.read({ type: "Read", cf: "default", calls: [] }, {
    consistency: "stale",
    timeoutMs: BUSY_MS,
  });
  return E.isRight(idle) ? NOT_BUSY : UNKILLABLE;
}

/** The reply to `PUBLISH`, which counts the subscribers on this node. */
export function receivers([, channel]: RespRequest, { subscriptions }: ServerContext): RespReply {
  return integer(subscriptions.receiversOf(channel));
}
