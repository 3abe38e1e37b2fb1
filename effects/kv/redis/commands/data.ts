// Serves the commands that run in the state machine, which are defined in `kv/commands`.
import * as E from "fp-ts/lib/Either.js";
import { NOT_BUSY } from "../../commands/scripts.ts";
import type { DataCommand } from "../../engine/context.ts";
import { replyOfError } from "../../engine/errors.ts";
import { error, integer, type RespReply } from "../../engine/reply.ts";
import { alone, answer, type PutBack } from "../action.ts";
import type { CommandSpec, ServerContext } from "../context.ts";
import type { RespRequest } from "../request_parser.ts";
import { container } from "./container.ts";

const BUSY_MS = 200;
const UNKILLABLE = error("UNKILLABLE a request is running on every replica; a script ends at script-max-instructions");

export function dataCommand(command: DataCommand): CommandSpec {
  if (command.subcommands !== undefined) {
    const { name, summary, since, group } = command;
    return container({ name, summary, since, group }, command.subcommands.map(dataCommand));
  }
  const { flags, group, isWrite, name, translate } = command;
  const isBlocking = flags.includes("blocking");
  const isPop = /^([lrs]pop|[lz]mpop|zpopm(in|ax)|lmove|rpoplpush)$/.test(name);
  return {
    ...command,
    subcommands: undefined,
    data: command,
    interpret(request, { client, server }) {
      const { backend } = server;
      const { pops } = server.blocked;
      if (isBlocking) {
        const waiting = alone(() => server.blocked.serve(client, command, request));
        return isWrite ? { ...waiting, putBack: (reply) => void pops.putBack(command, request, reply) } : waiting;
      }
      if (group === "scripting" && name === "kill") return alone(() => killScript(server));
      // Only a `Run` entry carries the limit of APPEND.
      if (translate !== undefined && !(name === "append" && backend.hasEngine)) {
        try {
          const translation = translate(request.slice(1), server.limits);
          if (!backend.mayTranslate(translation.command)) return backend.callAction(backend.callOf([request], client));
          return backend.typedAction(
            group === "pubsub" ? { ...translation, reply: () => receivers(request, server) } : translation,
          );
        } catch (cause) {
          return answer(replyOfError(cause));
        }
      }
      const call = backend.callOf([request], client);
      if (isPop) {
        // A client may pop to discard an element, and close its connection without reading the reply.
        const putBack: PutBack = (reply, wasDropped) => {
          if (wasDropped) pops.putBack(command, request, reply);
        };
        return { ...backend.callAction(call), putBack };
      }
      if (!isWrite && (group === "list" || group === "sorted-set") && server.blocked.isServing) {
        return alone(() => server.blocked.served().then(async () => (await backend.read([call], client.readOnly))[0]));
      }
      return isWrite || group === "scripting" && !backend.hasEngine
        ? backend.callAction(call)
        : { type: "Read", call, stale: client.readOnly };
    },
  };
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
