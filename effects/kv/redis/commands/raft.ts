// The `RAFT` command, with which a Redis client can inspect and administer the cluster: status, leadership transfer,
// membership changes, repair and snapshots.
import { Problem } from "../../../base/problem.ts";
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId } from "../../../../core/entry.ts";
import type { MemberChanges, MemberStatus, ProposeError, Status } from "../../../runtime/node/contract/raft_node.ts";
import type { Address } from "../../../runtime/storage/storage.ts";
import type { Argument } from "../../engine/command_table.ts";
import { unknownSubcommand, wrongArity } from "../../engine/errors.ts";
import { asText, isWord, parseSafe } from "../../engine/words.ts";
import { error, integer, list, map, mapOf, NIL, OK, type RespReply, text } from "../../engine/reply.ts";
import { type Action, respond } from "../action.ts";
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
      (_, { server }) => respond(status(server.node.status())),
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
  const { voters, votersOutgoing, learners } = status.configuration;
  return mapOf({
    cluster: text(status.cluster),
    id: integer(status.id),
    incarnation: text(status.incarnation),
    address: text(status.address),
    role: text(status.role),
    term: integer(status.term),
    leader: idOrNil(status.lead),
    vote: idOrNil(status.vote),
    first: integer(status.first),
    last: integer(status.last),
    stable: integer(status.stable),
    commit: integer(status.commit),
    applied: integer(status.applied),
    snapshot: integer(status.snapshot),
    voters: ids(voters),
    voters_outgoing: ids(votersOutgoing),
    learners: ids(learners),
    members: list(status.members.map(memberStatus)),
    waiting: integer(status.waiting),
  });
}

function memberStatus(member: MemberStatus): RespReply {
  const { address, clockAheadMs, match } = member;
  return mapOf({
    id: integer(member.id),
    address: O.isSome(address) ? text(address.value) : NIL,
    part: text(member.part),
    match: O.isSome(match) ? integer(match.value) : NIL,
    connected: integer(member.connected ? 1 : 0),
    promised: integer(member.promised ? 1 : 0),
    clients: map(Object.entries(member.clients ?? {}).flat().map(text)),
    clock_ahead_ms: clockAheadMs === undefined ? NIL : integer(clockAheadMs),
  });
}

function transfer(request: RespRequest, context: CommandContext): Action {
  if (request.length > 3) return respond(wrongArity("raft|transfer"));
  const to = request.length === 3 ? parseNodeId(request[2]) : undefined;
  if (to !== undefined && Number.isNaN(to)) return respond(NOT_A_NODE);
  return adminAction(context, (node) => node.transferLeadership(to), integer);
}

function repair(request: RespRequest, context: CommandContext): Action {
  const donor = parseNodeId(request[2]);
  const repairFrom = context.server.node.repairFrom?.bind(context.server.node);
  if (Number.isNaN(donor)) return respond(NOT_A_NODE);
  if (repairFrom === undefined) return respond(error("ERR this node has no repairFrom method"));
  return adminAction(context, () => repairFrom(donor), () => OK);
}

function member(request: RespRequest, context: CommandContext): Action {
  const verb = request[2];
  const takesAddress = isWord(verb, "add") || isWord(verb, "learner");
  if (!takesAddress && !isWord(verb, "promote") && !isWord(verb, "remove")) {
    return respond(unknownSubcommand("raft", verb));
  }
  const force = request.length > 4 && isWord(request[request.length - 1], "force");
  if (request.length !== (takesAddress ? 5 : 4) + (force ? 1 : 0)) return respond(wrongArity("raft|member"));
  const id = parseNodeId(request[3]);
  if (Number.isNaN(id)) return respond(NOT_A_NODE);
  const address = takesAddress ? asText(request[4]) : "";
  if (takesAddress && !isAddress(address)) return respond(NOT_AN_ADDRESS);
  const changes = memberChanges(verb, id, address);
  return adminAction(
    context,
    (node) => node.changeMembers(force ? { ...changes, force } : changes),
    ({ voters, learners }) => mapOf({ voters: ids(voters), learners: ids(learners) }),
  );
}

function memberChanges(verb: Bytes, id: NodeId, address: Address): MemberChanges {
  if (isWord(verb, "add")) return { add: new Map([[id, address]]) };
  if (isWord(verb, "learner")) return { learners: new Map([[id, address]]) };
  return isWord(verb, "promote") ? { promote: [id] } : { remove: [id] };
}

function adminAction<A>(
  { server }: CommandContext,
  request: (node: CommandContext["server"]["node"]) => Promise<E.Either<ProposeError, A>>,
  reply: (value: A) => RespReply,
): Action {
  return {
    type: "RunAlone",
    async run() {
      const outcome = await request(server.node);
      return E.isRight(outcome) ? reply(outcome.right) : proposeError(outcome.left, "write", server.clientAddress);
    },
  };
}

/** Returns NaN unless the word is a positive integer. */
function parseNodeId(word: Bytes): number {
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
