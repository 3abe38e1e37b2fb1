// `EXEC`. A transaction's data commands, which use keys, form one atomic call of the state machine. Its local commands,
// which concern the connection or the node, run on this node once that call has succeeded.
import type { Call } from "../../engine/call.ts";
import type { FoundCommand } from "../../engine/command_table.ts";
import { error, list, type RespReply } from "../../engine/reply.ts";
import { isWord } from "../../engine/words.ts";
import { type Action, respond, runAlone } from "../action.ts";
import type { Client } from "../client_state.ts";
import type { CommandContext, CommandSpec } from "../context.ts";
import { INTERNAL_READ_ERROR } from "../error_replies.ts";
import type { RespRequest } from "../request_parser.ts";
import { receivers } from "./data.ts";
import type { Backend } from "../backend.ts";

/** A request in a transaction, and its command. */
interface QueuedRequest extends Pick<FoundCommand<CommandSpec>, "spec" | "fullName"> {
  readonly request: RespRequest;
}

/** The action that executes the `queued` requests, unless one of the `watched` keys has changed. */
export function exec(queued: readonly QueuedRequest[], watched: Client["watched"], context: CommandContext): Action {
  const { backend, blocked } = context.server;
  const reason = whyDiscarded(queued);
  if (reason !== null) return respond(error(`EXECABORT Transaction discarded: ${reason}`));

  // The state machine checks the tokens of watched keys as part of the call. Keys that are watched by their values
  // become the preconditions of a write.
  const tokens = watched.filter((key) => "token" in key);
  const expected = watched.filter((key) => !("token" in key));
  const dataRequests = queued.filter(({ spec }) => spec.data !== undefined).map(({ request }) => request);
  const unwatched: Call = { ...backend.callOf(dataRequests, context.client), multi: true };
  const call = tokens.length > 0 ? { ...unwatched, watched: tokens } : unwatched;
  const usesLog = expected.length > 0 || changesState(queued, call, backend);

  const hasLocalReplies = queued.some(({ spec }) => spec.data === undefined || spec.group === "pubsub");
  if (watched.length === 0 && !hasLocalReplies) {
    return usesLog ? backend.callAction(call) : { type: "Read", call, stale: false };
  }
  return runAlone(async () => {
    // A blocked client that is about to pop may change a watched key.
    if (watched.length > 0) await blocked.served();
    const [result] = usesLog ? [await backend.run(call, expected)] : await backend.read([call], false);
    return result.type === "List" ? await addLocalReplies(result.items, queued, context) : result;
  });
}

/** Whether a request writes, or may store a script. The scripts in a guest's read stay on this node. */
function changesState(queued: readonly QueuedRequest[], call: Call, backend: Backend): boolean {
  const commands = queued.flatMap(({ spec }) => spec.data ?? []);
  if (commands.some(({ isWrite }) => isWrite)) return true;
  const keepsScriptsLocal = call.isGuest && backend.machine.keepsCollections;
  return !keepsScriptsLocal && commands.some(({ group }) => group === "scripting");
}

const NOT_IN_TRANSACTION = /^(raft\|(?!status|help)|hello|client\|reply|.*subscribe)/;

function whyDiscarded(queued: readonly QueuedRequest[]): string | null {
  const refused = queued.find(({ fullName }) => NOT_IN_TRANSACTION.test(fullName));
  if (refused !== undefined) {
    return `${refused.fullName.replace("|", " ").toUpperCase()} is not allowed in a transaction`;
  }
  const selectsOther = queued.some(({ fullName, request }) => fullName === "select" && !isWord(request[1], "0"));
  return selectsOther ? "DB index is out of range" : null;
}

/** Runs a transaction's local commands, and puts their replies between those of its data commands. */
async function addLocalReplies(
  dataReplies: readonly RespReply[],
  queued: readonly QueuedRequest[],
  { client, server }: CommandContext,
): Promise<RespReply> {
  const replies: RespReply[] = [];
  let nextDataReply = 0;
  for (const { request, spec } of queued) {
    if (spec.data !== undefined) {
      // The reply to `PUBLISH` counts this node's subscribers, which the state machine does not know.
      replies.push(spec.group === "pubsub" ? receivers(request, server) : dataReplies[nextDataReply]);
      nextDataReply++;
      continue;
    }
    const action = spec.interpret(request, { client, server, isInTransaction: true });
    if (action.type === "RunAlone") replies.push(await action.run());
    else replies.push(action.type === "Respond" ? action.reply : INTERNAL_READ_ERROR);
  }
  return list(replies);
}
