// Commands that show the state of nodes.
import { configurationText, snapshotText } from "../text/entry.ts";
import { logText, progressLines, statusText, timersText } from "../text/node.ts";
import type { Node } from "../../../../core/mod.ts";
import type { Server } from "../host/server.ts";
import type { Command, Commands } from "./command.ts";

export const SHOW_COMMANDS: Commands = {
  status: display(({ node }) => [statusText(node)]),
  timers: display(({ node }) => [timersText(node)]),
  log: display(({ node }) => [logText(node)]),
  members: display(({ id, node }) => [`${id} ${configurationText(node.configuration)}`]),
  progress: display(({ node }) => progressLines(node)),
  state: display(({ id, state }) => [`${id} state at ${state.machine.index}: [${state.commands.join(" ")}]`]),
  available: display(({ id, disk: { snapshot } }) => [
    `${id} ${snapshot === null ? "none" : snapshotText(snapshot)}`,
  ]),
};

// Without an ID, the command prints every node.
function display(
  lines: (server: Pick<Server, "disk" | "id" | "state"> & { readonly node: Node }) => readonly string[],
): Command {
  return (cluster, args) => {
    for (const id of args.nodes(cluster.hosts.map((server) => server.id))) {
      const { disk, node, state } = cluster.host(id);
      if (node === null) cluster.trace.answer(`${id} is down`);
      else for (const line of lines({ disk, id, node, state })) cluster.trace.answer(line);
    }
  };
}
