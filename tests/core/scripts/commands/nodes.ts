// Commands that create, crash and restart nodes, and control when their writes and applies complete.
import { NO_MEMBERS } from "../../../../core/configuration.ts";
import type { Arguments } from "./arguments.ts";
import type { Commands } from "./command.ts";
import { FIRST_OPTIONS, readOptions } from "./options.ts";

/** `cluster`, `node`, `crash`, `restart`, `disk`, `flush`, `machine`, `apply`. */
export const NODE_COMMANDS: Commands = {
  // cluster nodes=3 learners=4 pre_vote=true: voters 1 to 3 and learner 4, all of them started.
  cluster(cluster, args) {
    const voters = Array.from({ length: args.numberSetting("nodes", 3) }, (_, i) => i + 1);
    const learners = args.idsSetting("learners");
    const options = readOptions(FIRST_OPTIONS, args);
    cluster.first = { ...NO_MEMBERS, voters, learners };
    for (const id of [...voters, ...learners]) cluster.add(id, options, cluster.first);
  },

  // node 4: starts a joining node with the initial configuration, because the log holds only later changes. node 4
  // empty: starts it without one, so that it needs a snapshot.
  node(cluster, args) {
    const id = args.number();
    const [{ options }] = cluster.hosts;
    const empty = args.hasMore && args.word() === "empty";
    cluster.add(id, readOptions(options, args), empty ? NO_MEMBERS : cluster.first);
  },

  crash(cluster, args) {
    cluster.crash(cluster.host(args.number()));
  },

  // restart 2 applied=3: the state machine of node 2 says that it has only applied 3. Options can be changed.
  restart(cluster, args) {
    const id = args.number();
    const server = cluster.host(id);
    const applied = args.numberSetting("applied", undefined);
    if (applied !== undefined) server.state.rollBack(applied);
    server.options = readOptions(server.options, args);
    cluster.restart(id);
  },

  // disk 2 manual: writes of node 2 wait for `flush`. disk 2 instant: restores the default.
  disk(cluster, args) {
    const server = cluster.host(args.number());
    server.slowDisk = isManual(args);
    cluster.finish(server);
  },

  // flush 2 writes=1: the oldest write of node 2 becomes durable; without `writes`, all of them.
  flush(cluster, args) {
    const server = cluster.host(args.number());
    for (let left = args.numberSetting("writes", Infinity); left > 0 && server.queue.length > 0; left--) {
      cluster.flush(server, 1);
      cluster.finish(server);
    }
  },

  // machine 2 manual: committed entries of node 2 wait for `apply`. machine 2 instant: restores the default.
  machine(cluster, args) {
    const server = cluster.host(args.number());
    server.slowMachine = isManual(args);
    cluster.finish(server);
  },

  // apply 2 veto: applies configuration changes as no-ops.
  apply(cluster, args) {
    const server = cluster.host(args.number());
    server.vetoes = args.hasMore;
    if (server.vetoes && args.word() !== "veto") throw new Error("Cannot apply: the only other word is veto.");
    cluster.apply(server, Infinity);
    server.vetoes = false;
    cluster.finish(server);
  },
};

function isManual(args: Arguments): boolean {
  const word = args.word();
  if (word !== "manual" && word !== "instant") {
    throw new Error(`The mode must be manual or instant, got ${word}.`);
  }
  return word === "manual";
}
