// A fault that is injected into real processes and that `explain` must find in their recordings.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { NodeId } from "../../../core/entry.ts";
import { wait } from "../../../effects/base/clock/clock.ts";
import type { MemberStatus } from "../../../effects/runtime/node/contract/raft_node.ts";
import { Problem } from "../../../effects/base/problem.ts";
import type { Random } from "../../../effects/base/random/random.ts";
import { HistoryRecorder } from "../trials/history_recorder.ts";
import type { ProcessCluster } from "../processes/cluster.ts";
import { KvClient } from "../trials/kv_client.ts";
import type { LinkFault } from "../../../effects/testing/trials/links.ts";
import { deadline, poll } from "../trials/poll.ts";
import type { ExpectedFinding } from "./expected_finding.ts";
import { faultsFilePath, type MachineFaults, NO_FAULTS } from "./machine_faults.ts";

export interface Incident {
  /** The name for `--only`. */
  readonly name: string;
  readonly summary: string;
  /** The cluster size. Default: 3. */
  readonly nodes?: number;
  /** The number of background clients. Default: 4. */
  readonly clients?: number;
  /** Faults that are present from startup. */
  readonly machines?: Readonly<Record<NodeId, Partial<MachineFaults>>>;
  /** Injects the fault and returns the expected findings. */
  readonly inject: (context: IncidentContext) => Promise<readonly ExpectedFinding[]>;
}

// ---- Incident context ----
// The operations that an incident can perform on its cluster.

/** The timeout for an election or a write. */
const TIMEOUT_MS = 60_000;

const POLL_INTERVAL_MS = 50;

export class IncidentContext {
  readonly cluster: ProcessCluster;
  readonly #random: Random;
  readonly #starts = new Map<NodeId, Pick<ExpectedFinding, "launched" | "from">>();

  /** `random` chooses durations and affected nodes. */
  constructor(cluster: ProcessCluster, random: Random) {
    this.cluster = cluster;
    this.#random = random;
  }

  /** Waits for a leader and returns its id. */
  async leader(): Promise<NodeId> {
    const leader = await this.cluster.leader({ timeoutMs: TIMEOUT_MS });
    if (O.isNone(leader)) throw new Problem(`The nodes did not elect a leader within ${TIMEOUT_MS / 1000} s.`);
    return leader.value;
  }

  async follower(): Promise<NodeId> {
    const leader = await this.leader();
    return this.any(this.cluster.ids.filter((id) => id !== leader));
  }

  any<A>(list: readonly A[]): A {
    return list[Math.floor(this.#random.next() * list.length)];
  }

  /** A random integer within the bounds. */
  between(min: number, max: number): number {
    return Math.round(min + this.#random.next() * (max - min));
  }

  sleep(ms: number): Promise<void> {
    return wait(ms, this.cluster.clock);
  }

  /** Injects a fault for `ms`. `begin` returns the function that clears it. */
  async injectFor(
    { cause, nodes }: Pick<ExpectedFinding, "cause" | "nodes">,
    ms: number,
    begin: () => () => void | Promise<void>,
  ): Promise<readonly ExpectedFinding[]> {
    const from = Date.now();
    const end = begin();
    await this.sleep(ms);
    await end();
    return [{ cause, nodes, from, to: Date.now() }];
  }

  /** Injects a link fault. The returned function clears it and waits until the nodes have reconnected. */
  injectLinkFault(fault: LinkFault): () => Promise<void> {
    const { clock, links } = this.cluster;
    const end = links.begin(fault);
    return async () => {
      end();
      await this.sleep(POLL_INTERVAL_MS); // connections break now on which something was lost
      await poll(clock, { everyMs: POLL_INTERVAL_MS, timeoutMs: TIMEOUT_MS }, async () => {
        const connected = await Promise.all(this.cluster.running().map((id) => this.#isConnected(id)));
        return connected.includes(false) ? O.none : O.some(true);
      });
    };
  }

  /** Injects a machine fault. The returned function clears it. */
  injectMachineFault(id: NodeId, faults: Partial<MachineFaults>): () => void {
    this.#write(id, { ...NO_FAULTS, ...faults });
    return () => this.#write(id, NO_FAULTS);
  }

  /** Writes through a node and waits for the acknowledgement. */
  async write(id: NodeId): Promise<void> {
    const { cluster } = this;
    const history = new HistoryRecorder(cluster.clock);
    const client = new KvClient({
      client: -1, // another one than those that work all the time
      ...{ cluster, among: [id], history, random: this.#random },
      ...{ timeoutMs: TIMEOUT_MS, thinkMs: 100 },
    });
    const { signal, clear } = deadline(cluster.clock, TIMEOUT_MS);
    const done = await client.askUntilDone({ op: "put", key: "stage", value: "x", expect: null }, signal);
    clear();
    if (O.isNone(done)) throw new Problem(`Node ${id} did not acknowledge a write within ${TIMEOUT_MS / 1000} s.`);
  }

  /** Starts a node on its existing data. */
  async start(id: NodeId): Promise<void> {
    const launched = Date.now();
    const started = await this.cluster.start(id);
    if (E.isLeft(started)) throw new Problem(started.left);
    this.#starts.set(id, { launched, from: Date.now() });
  }

  /** The times of the node's latest start. */
  startOf(id: NodeId): Pick<ExpectedFinding, "launched" | "from"> {
    return this.#starts.get(id) ?? { from: NaN };
  }

  /** Whether a node is connected with all others. */
  async #isConnected(id: NodeId): Promise<boolean> {
    const response = await fetch(`http://${this.cluster.locationOf(id).http}/status`);
    const { members }: { readonly members: readonly Pick<MemberStatus, "id" | "connected">[] } = await response.json();
    return members.every((member) => member.id === id || member.connected);
  }

  /** Replaces the control file atomically, because the node may read it at any time. */
  #write(id: NodeId, faults: MachineFaults): void {
    const path = faultsFilePath(this.cluster.locationOf(id).data);
    Deno.writeTextFileSync(`${path}.new`, JSON.stringify(faults));
    Deno.renameSync(`${path}.new`, path);
  }
}
