// The ROLE command, which presents the leader as the master.
import * as O from "fp-ts/lib/Option.js";
import type { Option } from "fp-ts/lib/Option.js";
import { pipe } from "fp-ts/lib/function.js";
import type { NodeId } from "../../../../core/entry.ts";
import type { MemberStatus, Status } from "../../../runtime/node/raft_node.ts";
import type { HostAndPort } from "../../../runtime/transport/address.ts";
import { integer, list, type RespReply, text } from "../../engine/reply.ts";
import { answer } from "../action.ts";
import { splitAddress } from "../address.ts";
import type { CommandSpec, ServerContext } from "../context.ts";

export const ROLE: CommandSpec = {
  name: "role",
  arity: 1,
  flags: ["noscript", "loading", "stale", "fast"],
  summary: "Returns this node's role and its leader or replicas",
  since: "2.8.12",
  group: "server",
  complexity: "O(N)",
  interpret: (_, { server }) => answer(role(server)),
};

/** A node's client address. The peer address is no substitute: a Redis client would hang on it. */
export function clientAddressOf(id: NodeId, { clientAddress }: ServerContext): Option<HostAndPort> {
  return pipe(clientAddress(id), O.flatMap(splitAddress));
}

/** The leader's client address, or an empty address if it is unknown. */
export function leaderAddress({ lead }: Status, server: ServerContext): HostAndPort {
  return pipe(lead, O.flatMap((id) => clientAddressOf(id, server)), O.getOrElse(() => UNKNOWN_ADDRESS));
}

const UNKNOWN_ADDRESS: HostAndPort = { hostname: "", port: 0 };

/** The members that a leader replicates to. */
export function replicas({ members, id }: Status): readonly MemberStatus[] {
  return members.filter((member) => member.id !== id);
}

function role(server: ServerContext): RespReply {
  const status = server.node.status();
  if (status.role === "leader") {
    const others = replicas(status).flatMap(({ id, match }) => {
      const at = clientAddressOf(id, server);
      if (O.isNone(at)) return [];
      const { hostname, port } = at.value;
      return [list([text(hostname), text(String(port)), text(String(O.isSome(match) ? match.value : 0))])];
    });
    return list([text("master"), integer(status.commit), list(others)]);
  }
  const leader = leaderAddress(status, server);
  const link = O.isSome(status.lead) ? "connected" : "connect";
  return list([text("slave"), text(leader.hostname), integer(leader.port), text(link), integer(status.applied)]);
}
