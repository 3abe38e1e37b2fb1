// Makes a simulated pause of a process (`gate.ts`) apply to the calls of its clients too.
import type { RaftNode } from "../../../runtime/node/contract/raft_node.ts";
import type { Gate } from "./gate.ts";

/** Wraps a node so that client requests wait while its process is paused. */
export function gatedNode<Command, Reply, Query, Answer>(
  node: RaftNode<Command, Reply, Query, Answer>,
  gate: Gate,
): RaftNode<Command, Reply, Query, Answer> {
  async function passed<A>(ask: () => Promise<A>): Promise<A> {
    if (gate.frozen) await gate.passed();
    return await ask();
  }
  return {
    id: node.id,
    journal: node.journal,
    stopped: node.stopped,
    status: () => node.status(),
    events: () => node.events(),
    watch: (options) => node.watch(options),
    propose: (command, options) => passed(() => node.propose(command, options)),
    read: (query, options) => passed(() => node.read(query, options)),
    now: () => node.now(),
    barrier: (options) => passed(() => node.barrier(options)),
    resetTime: (options) => passed(() => node.resetTime(options)),
    openSession: (options) => passed(() => node.openSession(options)),
    whileLeader: (work, options) => passed(() => node.whileLeader(work, options)),
    setLeaderPriority: (priority) => node.setLeaderPriority(priority),
    transferLeadership: (to, options) => passed(() => node.transferLeadership(to, options)),
    changeMembers: (changes, options) => passed(() => node.changeMembers(changes, options)),
    release: (options) => passed(() => node.release(options)),
    compact: () => passed(() => node.compact()),
    backup: (options) => passed(() => node.backup(options)),
    erase: (options) => passed(() => node.erase(options)),
    repairFrom: node.repairFrom?.bind(node),
    close: (options) => node.close(options),
  };
}
