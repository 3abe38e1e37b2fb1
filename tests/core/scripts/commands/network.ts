// Commands that deliver, drop, duplicate and reorder messages.
import type { PeerMessage } from "../../../../core/mod.ts";
import type { Selection } from "../../cluster/network.ts";
import { peerMessageText } from "../text/message.ts";
import type { Arguments } from "./arguments.ts";
import type { Commands } from "./command.ts";

/** `deliver`, `stabilize`, `network`, `drop`, `double`, `reverse`, `cut`, `heal`. */
export const NETWORK_COMMANDS: Commands = {
  // deliver 2 from=1 type=Append: delivers matching messages, but not their replies.
  deliver(cluster, args) {
    cluster.deliver(cluster.network.takeAll(readSelection(args)));
  },

  // Delivers until no message is in flight.
  stabilize(cluster, _args) {
    cluster.stabilize();
  },

  // elect 1: node 1 campaigns, all messages are delivered, and it must win.
  elect(cluster, args) {
    const id = args.number();
    cluster.trace.level = "silent";
    cluster.receive(id, { type: "Campaign" });
    cluster.stabilize();
    cluster.trace.level = "all";
    const { node } = cluster.host(id);
    if (node?.role !== "leader") throw new Error(`Cannot elect node ${id}: it is a ${node?.role}.`);
    cluster.trace.print(`${id} leads term ${node.term}`);
  },

  // Prints the messages in flight.
  network(cluster, _args) {
    for (const { message } of cluster.network.select()) cluster.trace.print(routeText(message));
  },

  drop(cluster, args) {
    for (const message of cluster.network.takeAll(readSelection(args))) {
      cluster.trace.print(`lost: ${routeText(message)}`);
    }
  },

  double(cluster, args) {
    for (const { message } of cluster.network.select(readSelection(args))) {
      cluster.network.send(message);
      cluster.trace.print(`doubled: ${routeText(message)}`);
    }
  },

  // Reverses the order of the selected messages.
  reverse(cluster, args) {
    for (const message of cluster.network.reverse(readSelection(args))) {
      cluster.trace.print(`reordered: ${routeText(message)}`);
    }
  },

  // cut 3: partitions node 3. cut from=1 to=3: blocks one direction. Messages already in flight still arrive.
  cut(cluster, args) {
    if (args.hasMore) {
      const ids = args.nodes([]);
      for (const id of ids) {
        for (const { id: other } of cluster.hosts) {
          if (ids.includes(other)) continue;
          cluster.blocked.add(`${id} ${other}`).add(`${other} ${id}`);
        }
      }
    } else cluster.blocked.add(`${args.numberSetting("from", 0)} ${args.numberSetting("to", 0)}`);
  },

  heal(cluster, _args) {
    cluster.blocked.clear();
  },
};

function readSelection(args: Arguments): Selection {
  const from = args.numberSetting("from", undefined);
  const to = args.hasMore ? args.number() : args.numberSetting("to", undefined);
  const type = args.setting("type");
  return { from, to, type };
}

function routeText(message: PeerMessage): string {
  return `${message.from} → ${message.to} ${peerMessageText(message)}`;
}
