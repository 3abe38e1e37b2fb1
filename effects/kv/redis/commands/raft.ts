// The RAFT command, for cluster administration.
import { Problem } from "../../../base/problem.ts";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { MemberChanges, MemberStatus, ProposeError, Status } from "../../../runtime/node/contract/raft_node.ts";
import type { Address } from "../../../runtime/storage/storage.ts";
import type { Argument } from "../../engine/command_table.ts";
import { unknownSubcommand, wrongArity } from "../../engine/errors.ts";
import { asText, isWord, parseSafe } from "../../engine/words.ts";
import { error, integer, list, map, NIL, OK, type RespReply, text } from "../../engine/reply.ts";
import { type Action, answer } from "../action.ts";
import { type CommandContext, type CommandSpec, splitAddress } from "../context.ts";
import { proposeError } from "../error_replies.ts";
import type { RespRequest } from "../request_parser.ts";
import { container } from "./container.ts";

const NOT_A_NODE = error("ERR a node id must be a positive integer");
const NOT_AN_ADDRESS = error("ERR an address must have the form host:port");
const NODE: Argument = { name: "id", type: "integer" };
const ADDRESS: Argument = { name: "host:port", type: "string" };

export const RAFT: CommandSpec = container(
  { name: "raft", summary: "Shows and changes the cluster", since: "0.1.0", group: "raft" },
  [
    subcommand(
      "status",
      2,
      "Returns this node's status",
      [],
      (_, { server }) => answer(status(server.node.status())),
    ),
    subcommand(
      "transfer",
      -2,
      "Transfers leadership and returns the new leader",
      [{ ...NODE, optional: true }],
      transfer,
    ),
    subcommand("member", -4, "Adds a voter or learner, promotes a learner, or removes a node; returns the members", [{
      name: "change",
      type: "oneof",
      arguments: [
        { name: "add", type: "block", token: "ADD", arguments: [NODE, ADDRESS] },
        { name: "learner", type: "block", token: "LEARNER", arguments: [NODE, ADDRESS] },
        { ...NODE, token: "PROMOTE" },
        { ...NODE, token: "REMOVE" },
      ],
    }, { name: "force", type: "pure-token", token: "FORCE", optional: true }], member),
    subcommand("repair", 3, "Starts replacing this node's data with that of another node", [NODE], repair),
    subcommand(
      "snapshot",
      2,
      "Takes a snapshot, compacts the log, and returns the snapshot's index",
      [],
      (_, { server }) => ({
        type: "RunAlone",
        run: () => server.node.compact().then(integer, snapshotError),
      }),
    ),
  ],
);

function status(status: Status): RespReply {
  const { cluster, id, incarnation, address, role, term, first, last, stable, commit, applied, snapshot } = status;
  const { voters, votersOutgoing, learners } = status.configuration;
  return map([
    ...[text("cluster"), text(cluster), text("id"), integer(id), text("incarnation"), text(incarnation)],
    ...[text("address"), text(address), text("role"), text(role), text("term"), integer(term)],
    ...[text("leader"), idOrNil(status.lead), text("vote"), idOrNil(status.vote)],
    ...[text("first"), integer(first), text("last"), integer(last), text("stable"), integer(stable)],
    ...[text("commit"), integer(commit), text("applied"), integer(applied), text("snapshot"), integer(snapshot)],
    ...[text("voters"), ids(voters), text("voters_outgoing"), ids(votersOutgoing), text("learners"), ids(learners)],
    ...[text("members"), list(status.members.map(memberStatus)), text("waiting"), integer(status.waiting)],
  ]);
}

function memberStatus(
  { id, address, part, match, connected, clients, clockAheadMs, promised }: MemberStatus,
): RespReply {
  return map([
    ...[text("id"), integer(id), text("address"), O.isSome(address) ? text(address.value) : NIL],
    ...[text("part"), text(part), text("match"), O.isSome(match) ? integer(match.value) : NIL],
    ...[text("connected"), integer(connected ? 1 : 0)],
    ...[
      text("promised"),
      integer(promised ? 1 : 0),
      text("clients"),
      map(Object.entries(clients ?? {}).flat().map(text)),
    ],
    ...[text("clock_ahead_ms"), clockAheadMs === undefined ? NIL : integer(clockAheadMs)],
  ]);
}

function transfer(request: RespRequest, context: CommandContext): Action {
  if (request.length > 3) return answer(wrongArity("raft|transfer"));
  const to = request.length === 3 ? nodeId(request[2]) : undefined;
  if (to !== undefined && Number.isNaN(to)) return answer(NOT_A_NODE);
  return work(context, (node) => node.transferLeadership(to), integer);
}

function repair(request: RespRequest, context: CommandContext): Action {
  const donor = nodeId(request[2]);
  const repairFrom = context.server.node.repairFrom?.bind(context.server.node);
  if (Number.isNaN(donor)) return answer(NOT_A_NODE);
  if (repairFrom === undefined) return answer(error("ERR this node has no repairFrom method"));
  return work(context, () => repairFrom(donor), () => OK);
}

function member(request: RespRequest, context: CommandContext): Action {
  const verb = request[2];
  const takesAddress = isWord(verb, "add") || isWord(verb, "learner");
  if (!takesAddress && !isWord(verb, "promote") && !isWord(verb, "remove")) {
    return answer(unknownSubcommand("raft", verb));
  }
  const force = request.length > 4 && isWord(request[request.length - 1], "force");
  if (request.length !== (takesAddress ? 5 : 4) + (force ? 1 : 0)) return answer(wrongArity("raft|member"));
  const id = nodeId(request[3]);
  if (Number.isNaN(id)) return answer(NOT_A_NODE);
  const address = takesAddress ? asText(request[4]) : "";
  if (takesAddress && !isAddress(address)) return answer(NOT_AN_ADDRESS);
  return work(
    context,
    (node) => node.changeMembers({ ...memberChanges(verb, id, address), ...force ? { force } : {} }),
    (configuration) =>
      map([
        ...[text("voters"), ids(configuration.voters)],
        ...[text("learners"), ids(configuration.learners)],
      ]),
  );
}

function memberChanges(verb: Bytes, id: NodeId, address: Address): MemberChanges {
  if (isWord(verb, "add")) return { add: new Map([[id, address]]) };
  if (isWord(verb, "learner")) return { learners: new Map([[id, address]]) };
  return isWord(verb, "promote") ? { promote: [id] } : { remove: [id] };
}

function work<A>(
  { server }: CommandContext,
  ask: (node: CommandContext["server"]["node"]) => Promise<E.Either<ProposeError, A>>,
  reply: (value: A) => RespReply,
): Action {
  return {
    type: "RunAlone",
    async run() {
      const outcome = await ask(server.node);
      return E.isRight(outcome) ? reply(outcome.right) : proposeError(outcome.left, true, server.clientAddress);
    },
  };
}

function nodeId(word: Bytes): number {
  const id = parseSafe(word, 0, word.length);
  return id >= 1 ? id : NaN;
}

function isAddress(address: string): boolean {
  const parts = splitAddress(address);
  return O.isSome(parts) && parts.value.port > 0;
}

function idOrNil(id: O.Option<NodeId>): RespReply {
  return O.isSome(id) ? integer(id.value) : NIL;
}

function ids(ids: readonly NodeId[]): RespReply {
  return list(ids.map(integer));
}

function subcommand(
  name: string,
  arity: number,
  summary: string,
  args: readonly Argument[],
  interpret: CommandSpec["interpret"],
): CommandSpec {
  return {
    name,
    arity,
    flags: ["admin", "noscript", "stale"],
    summary,
    since: "0.1.0",
    group: "raft",
    complexity: "O(1)",
    arguments: args,
    interpret,
  };
}

/** Any other exception is an internal error, which the server logs. */
function snapshotError(cause: unknown): RespReply {
  if (!(cause instanceof Problem)) throw cause;
  return error(`ERR ${cause.message.replaceAll(/\s+/g, " ")}`);
}
