// Replays a path through the state space, to describe it in words and to record the steps of each node.
import type { Message } from "../../../core/message.ts";
import type { Node } from "../../../core/node.ts";
import type { Outbox } from "../../../core/outbox.ts";
import type { Host } from "../../host/pure_host.ts";
import type { Input } from "./input.ts";
import type { Mode } from "./action.ts";
import { describeAction } from "./describe_action.ts";
import type { RecordedRun, Trace } from "./exploration.ts";
import type { HostOutcome, HostRules } from "./host_outcome.ts";
import { runInput } from "./run_input.ts";

export interface TracedAction {
  /** The host's index. */
  readonly node: number;
  readonly input: Input;
  readonly mode: Mode;
}

interface Run {
  readonly node: Node;
  readonly outbox: Outbox;
  readonly steps: { message: Message; after: Node; outbox: Outbox }[];
}

/** The indexes of the hosts that take an input which is attributed to the host at `node`. */
function affectedBy(input: Input, node: number, hosts: readonly Host[]): readonly number[] {
  if (input.type === "time") return [...hosts.keys()];
  return input.type === "reset" ? [node, input.leader - 1] : [node];
}

/** Replays `actions`, starting from the hosts in `first`. */
export function traceOf(first: readonly Host[], actions: readonly TracedAction[], rules: HostRules): Trace {
  const real: HostRules = { ...rules, keepsCounters: true };
  const hosts = [...first];
  const runs: Run[][] = hosts.map(({ node }) => [{ node, outbox: [], steps: [] }]);
  const story = actions.map(({ node, input, mode }) => {
    const before = hosts[node];
    if (mode === "drop") return describeAction(before, input, mode, emptyOutcome(before));
    const [outcome] = affectedBy(input, node, hosts).map((node) => {
      const outcome = runInput(hosts[node], input, real, {
        interrupted: mode === "interrupted",
        listener: (message, after, outbox) => runs[node].at(-1)?.steps.push({ message, after, outbox }),
        restarted: (restarted, outbox) => runs[node].push({ node: restarted, outbox, steps: [] }),
      });
      hosts[node] = outcome.host;
      return outcome;
    });
    return describeAction(before, input, mode, outcome);
  });
  const recorded: readonly (readonly RecordedRun[])[] = runs;
  return { story: story.map((line, i) => `${i + 1}. ${capitalize(line)}`), runs: recorded };
}

function emptyOutcome(host: Host): HostOutcome {
  return { host, sent: [], elected: 0, committed: [], reads: [], applied: [], violation: null };
}

function capitalize(line: string): string {
  return line[0].toUpperCase() + line.slice(1);
}
