// Records three hosts of `own_host.ts` through a story that shows most of their mistakes.
import * as E from "fp-ts/lib/Either.js";
import * as raft from "../../../core/mod.ts";
import type { Breach } from "../../../effects/logs/fold/host_contract/rules.ts";
import { type RecordedLog, recordLog } from "../../../effects/logs/public.ts";
import { SimulatedClock } from "../../../effects/base/clock/simulated_clock.ts";
import { seededRandom } from "../../../effects/base/random/random.ts";
import type { RaftHost } from "../../../effects/testing/fuzz/host.ts";
import {
  type HostHabits,
  type Mistake,
  ownHost,
  type OwnNode,
  type Surroundings,
} from "../../testing/fuzz/own_host.ts";

export const TICK_MS = 10;
export const IDS = [1, 2, 3];

/** Three hosts that share one log. A host that throws stops. */
export class Hosts {
  readonly clock = new SimulatedClock();
  readonly log = recordLog();
  readonly nodes = new Map<number, OwnNode>();
  isolated = 0;
  readonly #disks = new Map<string, unknown>();
  readonly #random = seededRandom(1).next;

  constructor(readonly habits: HostHabits) {
    IDS.forEach((id) => this.start(id));
  }

  get leader(): number {
    const states = [...this.nodes.values()].map((node) => node.state()).sort((a, b) => b.term - a.term);
    return states.find(({ role }) => role === "leader")?.id ?? 1;
  }

  start(id: number): void {
    let node: OwnNode | undefined;
    const after = (work: () => unknown, ms = 0): number => {
      this.clock.after(ms, () => this.nodes.get(id) === node && this.on(id, work));
      return 0;
    };
    const send: RaftHost["send"] = (to, packet) => {
      if (id === this.isolated || to === this.isolated) return;
      this.clock.after(1, () => this.on(to, (peer) => peer.receive(packet, id)));
    };
    const host: Surroundings = {
      id,
      peers: IDS.filter((other) => other !== id),
      send,
      store: {
        get: <Value>() => this.#disks.get(`${id}`) as Value,
        set: (_, value) => void this.#disks.set(`${id}`, value),
      },
      clock: { setTimeout: after },
      random: this.#random,
      apply: (_index, _command) => {},
    };
    // A test may change the habits later.
    this.nodes.set(id, node = ownHost(Object.assign(this.habits, { step: this.log.step }))(host));
  }

  on(id: number, work: (node: OwnNode) => unknown): void {
    const node = this.nodes.get(id);
    if (node !== undefined && E.isLeft(E.tryCatch(() => work(node), String))) this.nodes.delete(id);
  }

  async run(ticks: number): Promise<void> {
    for (let i = 0; i < ticks; i++) {
      for (const id of IDS) this.on(id, (node) => node.tick?.());
      await this.clock.runUntil(() => false, TICK_MS);
    }
  }

  async propose(count: number): Promise<void> {
    for (let i = 0; i < count; i++) this.on(this.leader, (node) => node.propose(`cmd${i}`));
    await this.run(6);
  }
}

/** An election, a change, overwritten entries, restarts and a snapshot. */
export async function story(habits: HostHabits): Promise<RecordedLog> {
  const hosts = new Hosts(habits);
  const restartAll = (): void => IDS.forEach((id) => E.tryCatch(() => hosts.start(id), String));
  await hosts.run(40);
  await hosts.propose(3);
  const change = { ...raft.NO_CHANGE, changes: [{ type: "addLearnerNode", id: 4 }] } as const;
  hosts.on(
    hosts.leader,
    (node) => node.give({ type: "Propose", ticket: 1, entries: [raft.proposeConfChange(change)] }),
  );
  await hosts.run(6);
  hosts.isolated = hosts.leader;
  await hosts.propose(3);
  await hosts.run(40);
  hosts.isolated = 0;
  await hosts.propose(1);
  await hosts.propose(1);
  restartAll();
  await hosts.run(40);
  hosts.isolated = hosts.leader % 3 + 1;
  await hosts.propose(3);
  for (const id of IDS) hosts.on(id, (node) => node.compact(node.state().applied, ""));
  hosts.isolated = 0;
  await hosts.run(90);
  if (habits.mistake === "restarts with the first configuration") restartAll();
  await hosts.run(1);
  return hosts.log;
}

/** The other mistakes of `own_host.ts` leave no trace in this story, and `fuzzRaft` names them. */
export const MISTAKES: readonly (readonly [Mistake, Breach])[] = [
  ["never gives Persisted", "persisted"],
  ["never gives Applied", "apply"],
  ["never gives ApplyConfChange", "confChange"],
  ["drops messages to its own node", "ownMessages"],
  ["drops its own votes and acknowledgements", "ownMessages"],
  ["has a constant random", "random"],
  ["has a random out of range", "random"],
  ["loses the vote in a restart", "hardState"],
  ["loses the hard state", "hardState"],
  ["steps an old state from inside an effect", "oldState"],
  ["never gives SnapshotStatus", "snapshotStatus"],
  ["ignores SnapshotWanted", "snapshotWanted"],
  ["gives no SnapshotAvailable after a restore", "restore"],
  ["never ticks", "tick"],
  ["gives Applied before ApplyConfChange", "confChange"],
  ["gives ApplyConfChange twice", "confChange"],
  ["vetoes changes on one node", "veto"],
  ["loses the commit index in a restart", "commit"],
  ["loses entries in a restart", "entries"],
  ["bootstraps after a restart", "restart"],
  ["restarts with the first configuration", "storedConfiguration"],
  ["compacts without a snapshot", "compact"],
  ["gives a snapshot the current term", "snapshot"],
  ["gives a snapshot the first configuration", "snapshot"],
  ["does not truncate the log on disk", "truncation"],
  ["finishes writes out of order", "writeOrder"],
  ["makes up Persisted", "writeOrder"],
];
