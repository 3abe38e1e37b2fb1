/**
 * Validates a membership change and routes it to the leader.
 *
 * @module
 */
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as TE from "fp-ts/lib/TaskEither.js";
import type { TaskEither } from "fp-ts/lib/TaskEither.js";
import type { ConfigurationIds } from "../../../../core/configuration.ts";
import type { NodeId } from "../../../../core/entry.ts";
import { RECORD_VERSION } from "../cluster_record.ts";
import { askLeader, findLeader } from "../leader/find_leader.ts";
import type { MemberChanges, ProposeError, RaftNode, RequestOptions } from "../raft_node.ts";
import type { NodeParts } from "../wiring/parts.ts";
import { configurationAfter, explainRejection, validateChanges } from "../membership.ts";

/** Implements `RaftNode.changeMembers`. */
export function changeMembers<Command, Reply, Query, Answer>(
  node: Pick<RaftNode<Command, Reply, Query, Answer>, "id" | "status" | "transferLeadership">,
  parts: NodeParts<Command, Reply, Query, Answer>,
  changes: MemberChanges,
  options: RequestOptions,
): TaskEither<ProposeError, ConfigurationIds> {
  const { cluster, engine, membership, network, reads, replies } = parts;
  const isRemoved = (id: NodeId): boolean => changes.remove?.includes(id) ?? false;
  // A leader that is being removed transfers leadership first, which avoids waiting for an election.
  const remainingLeader = (leader: NodeId): TaskEither<never, NodeId> =>
    !isRemoved(leader) || engine.node.configuration.voters.every(isRemoved)
      ? TE.right(leader)
      : pipe(() => node.transferLeadership(undefined, options), TE.orElse(() => TE.right(leader)));
  const forward = (leader: NodeId): TaskEither<ProposeError, ConfigurationIds> => {
    // An older leader has no quorum check and cannot decode the flag.
    const force = changes.force === true && cluster.versionOf(leader) >= RECORD_VERSION;
    return pipe(
      askLeader(parts, leader, { request: { type: "Members", changes: { ...changes, force } }, options }),
      TE.flatMap(() =>
        isRemoved(node.id)
          ? TE.right(configurationAfter(engine.node.configuration, changes)) // a removed node receives no more entries
          : pipe(() => reads.ready(options), TE.map((): ConfigurationIds => engine.node.configuration))
      ),
    );
  };
  return pipe(
    TE.fromIO(() => validateChanges(changes, network.transport?.address ?? "", node.status().members)),
    TE.flatMapEither((error) => error === null ? E.right(null) : E.left(replies.rejected("InvalidRequest", error))),
    TE.flatMap(() => findLeader(parts, options)),
    TE.flatMap(remainingLeader),
    TE.flatMap((leader) => leader === node.id ? () => membership.change(changes, options) : forward(leader)),
    TE.mapLeft((error) => explainRejection(error, engine.node.configuration, changes)),
  );
}
