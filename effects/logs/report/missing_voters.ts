// Warns if a user has passed one file per node of another Raft implementation, but has left out the file of a voter.
// The voters are known from the program's `raftfold: voters` lines. A file's "owners" are the nodes that wrote it.
import type { NodeId } from "../../../core/entry.ts";
import { nodesInWords } from "../../base/words.ts";
import type { Note } from "../events/notes.ts";
import { type Events, peerMessageOf } from "../events/log_event.ts";
import type { ParsedFile } from "../parse/parse_log.ts";
import { writersOf } from "../events/event_nodes.ts";
import { withoutDebugOutput } from "../foreign/formats/debug_output.ts";
import { LazyList } from "../../base/collections/lazy_list.ts";

/** What the events of all files show about the cluster. */
interface Survey {
  /** The stated voters that own no file. */
  readonly missing: ReadonlySet<NodeId>;
  readonly senders: ReadonlySet<NodeId>;
  /** Whether all events are RPCs from one node. That node handles no call, so it may never have created a file. */
  readonly hasSoleCaller: boolean;
}

/** `otherFiles` have no messages. A leader's file may be among them, because a leader need not handle any call. */
export function describeMissingVoters(files: readonly ParsedFile[], otherFiles: readonly string[]): readonly Note[] {
  if (files.length < 2 || files[0].choice.kind === "native") return [];
  const logs = withoutDebugOutput(files.map(({ events }) => events));
  const owners = logs.map(ownersOf);
  if (owners.some(({ length }) => length > 1)) return [];
  const { hasSoleCaller, missing, senders } = survey(LazyList.concat(logs), new Set(owners.flat()));

  // Each file without a known owner may belong to one of the missing voters.
  const extensions = new Set(files.map(({ log }) => extensionOf(log.name)));
  const ownerlessFiles = owners.filter(({ length }) => length === 0).length +
    otherFiles.filter((name) => extensions.has(extensionOf(name))).length;
  if (missing.size <= ownerlessFiles) return [];

  // A voter that has sent nothing may never have run, in which case no lines are lost.
  const missingSenders = [...missing].filter((id) => senders.has(id));
  const hasLostLines = !hasSoleCaller && missingSenders.length > ownerlessFiles;
  return [{
    text: `No file beside ${files[0].log.name} has the lines of ${nodesInWords([...missing])}. ` +
      "Pass the logs of all stated voters together.",
    omission: hasLostLines ? "missing-lines" : undefined,
    namesFile: true,
  }];
}

function survey(events: Events, owners: ReadonlySet<NodeId>): Survey {
  const missing = new Set<NodeId>();
  const senders = new Set<NodeId>();
  let hasOnlyCalls = true;
  for (const event of events) {
    const { happened } = event;
    const message = peerMessageOf(event);
    const sender = happened.kind === "rpc" ? happened.rpc.from : message?.from;
    if (sender !== undefined) senders.add(sender);
    if (message !== null || happened.kind === "applied") hasOnlyCalls = false;
    if (happened.kind !== "voters") continue;
    for (const id of votersWithoutFile(happened.voters, owners)) missing.add(id);
  }
  return { missing, senders, hasSoleCaller: hasOnlyCalls && senders.size === 1 };
}

function votersWithoutFile(voters: readonly NodeId[], owners: ReadonlySet<NodeId>): readonly NodeId[] {
  // Unless two of the voters have files, one file may hold the whole cluster.
  const hasFilePerNode = voters.filter((id) => owners.has(id)).length >= 2;
  return hasFilePerNode ? voters.filter((id) => !owners.has(id)) : [];
}

function ownersOf(events: Events): readonly NodeId[] {
  const owners = new Set(writersOf(events));
  if (owners.size > 0) return [...owners];
  for (const { happened } of events) if (happened.kind === "applied") owners.add(happened.applied.node);
  return [...owners];
}

function extensionOf(name: string): string {
  return /\.\w+$/.exec(name)?.[0] ?? "";
}
