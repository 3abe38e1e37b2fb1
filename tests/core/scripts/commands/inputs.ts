// Commands that pass host messages to a node.
import * as O from "fp-ts/lib/Option.js";
import { type Proposal, proposal, proposeConfChange } from "../../../../core/mod.ts";
import type { Cluster } from "../host/cluster.ts";
import type { Commands } from "./command.ts";
import { readConfChange } from "./conf_change.ts";
import { readId, readPeerMessage } from "./peer_message.ts";

export const INPUT_COMMANDS: Commands = {
  // tick 1 times=10 random=0.5. Without an ID, ticks every running node. Ticks without effects are hidden.
  tick(cluster, args) {
    const ids = args.nodes(cluster.hosts.filter(({ node }) => node !== null).map(({ id }) => id));
    const times = args.numberSetting("times", 1);
    const random = args.numberSetting("random", 0);
    for (let time = 1; time <= times; time++) {
      for (const id of ids) cluster.receive(id, { type: "Tick", random }, times === 1 ? "" : ` ${time} of ${times}`);
    }
  },

  campaign(cluster, args) {
    cluster.receive(args.number(), { type: "Campaign" });
  },

  beat(cluster, args) {
    cluster.receive(args.number(), { type: "Beat" });
  },

  check_quorum(cluster, args) {
    cluster.receive(args.number(), { type: "CheckQuorum" });
  },

  // propose 1 a b size=100: one proposal of two entries, each padded to 100 bytes.
  propose(cluster, args) {
    const id = args.number();
    const size = args.numberSetting("size", 0);
    propose(cluster, id, args.rest().map((word) => proposal(new TextEncoder().encode(word.padEnd(size, ".")))));
  },

  // conf 1 add 4 remove 1 explicit
  conf(cluster, args) {
    propose(cluster, args.number(), [proposeConfChange(readConfChange(args))]);
  },

  read(cluster, args) {
    const server = cluster.host(args.number());
    const ticket = cluster.ticket();
    const context = `${server.id}.${server.incarnation}.${ticket}`;
    server.asked = new Map([...server.asked, [context, ticket]]);
    cluster.receive(server.id, { type: "ReadIndex", ticket, context: new TextEncoder().encode(context) });
  },

  transfer(cluster, args) {
    const id = args.number();
    cluster.receive(id, { type: "TransferLeader", ticket: cluster.ticket(), transferee: args.number() });
  },

  forget_leader(cluster, args) {
    cluster.receive(args.number(), { type: "ForgetLeader" });
  },

  // unreachable 1 3: reports to node 1 that node 3 is unreachable.
  unreachable(cluster, args) {
    const id = args.number();
    cluster.receive(id, { type: "Unreachable", peer: args.number() });
  },

  // snapshot_status 1 3 failed
  snapshot_status(cluster, args) {
    const id = args.number();
    const peer = args.number();
    cluster.receive(id, { type: "SnapshotStatus", peer, arrived: args.word() === "arrived" });
  },

  // snapshot 1: node 1 snapshots its state machine. snapshot 1 none: it discards its snapshot.
  snapshot(cluster, args) {
    const server = cluster.host(args.number());
    const { disk, state } = server;
    if (args.hasMore && args.word() === "none") {
      server.disk = { ...disk, snapshot: null };
      cluster.receive(server.id, { type: "SnapshotUnavailable" });
      return;
    }
    const snapshot = { ...state.machine, data: state.save() };
    server.disk = { ...disk, snapshot };
    cluster.receive(server.id, { type: "SnapshotAvailable", ...snapshot });
  },

  // compact 1 7: compacts the log of node 1 up to index 7, in memory and on disk.
  compact(cluster, args) {
    const server = cluster.host(args.number());
    const index = args.number();
    cluster.receive(server.id, { type: "Compact", index });
    if (server.node !== null) server.disk = { ...server.disk, log: server.disk.log.compact(index) };
  },

  // message 2 Heartbeat from=1 term=1 commit=9: injects a peer message.
  message(cluster, args) {
    const to = args.number();
    cluster.receive(to, readPeerMessage(to, args));
  },

  // applied 1 99: the state machine of node 1 claims to have applied index 99.
  applied(cluster, args) {
    const id = args.number();
    cluster.receive(id, { type: "Applied", index: args.number() });
  },

  // persisted 1 3@2 term=2: the disk of node 1 claims that its log is durable up to index 3 of term 2.
  persisted(cluster, args) {
    const id = args.number();
    const last = readId(args.word());
    cluster.receive(id, { type: "Persisted", term: args.numberSetting("term", last.term), last, snapshot: O.none });
  },
};

function propose(cluster: Cluster, id: number, entries: readonly Proposal[]): void {
  cluster.receive(id, { type: "Propose", ticket: cluster.ticket(), entries });
}
