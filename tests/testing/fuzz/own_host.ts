// A host of the reducer, written from the manual, into which a test can plant one mistake.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as raft from "../../../core/mod.ts";
import { Message } from "../../../effects/logs/public.ts";
import type { CompactingNode, RaftHost } from "../../../effects/testing/fuzz/host.ts";

export type Mistake =
  | "delivers then before its write"
  | "never gives Persisted"
  | "never gives Applied"
  | "never gives ApplyConfChange"
  | "drops messages to its own node"
  | "drops its own votes and acknowledgements"
  | "has a constant random"
  | "has a random out of range"
  | "delivers to the wrong node"
  | "loses the vote in a restart"
  | "loses the hard state"
  | "steps an old state from inside an effect"
  | "never gives SnapshotStatus"
  | "ignores SnapshotWanted"
  | "gives no SnapshotAvailable after a restore"
  | "does not restore a snapshot"
  | "never ticks"
  | "does not tick a leader"
  | "does not tick after a restart"
  | "gives Applied before ApplyConfChange"
  | "gives ApplyConfChange twice"
  | "vetoes changes on one node"
  | "loses the commit index in a restart"
  | "loses entries in a restart"
  | "bootstraps after a restart"
  | "restarts with the first configuration"
  | "ignores the outbox of start"
  | "compacts without a snapshot"
  | "gives a snapshot the current term"
  | "gives a snapshot the first configuration"
  | "does not truncate the log on disk"
  | "finishes writes out of order"
  | "makes up Persisted"
  | "drops the messages to peers in Persist.then"
  | "drops every Send"
  | "does not restore its snapshot at a restart"
  | "starts with its commit index as the applied one"
  | "skips writes of only a term or a vote"
  | "does not store the data of a snapshot"
  | "sends every message to one peer";

export interface HostHabits {
  readonly mistake?: Mistake;
  readonly options?: Partial<raft.Options>;
  readonly wire?: keyof typeof WIRES;
  /** How long a write takes, and how long the state machine lags. Default: no time. */
  readonly diskMs?: number;
  readonly applyMs?: number;
  /** The first configuration. Default: every node is a voter. */
  readonly configuration?: raft.ConfigurationIds;
  /** Whether the host offers a snapshot only on `SnapshotWanted`, and withdraws it after each compaction. */
  readonly isLazy?: boolean;
  readonly step?: typeof raft.step;
}

export type Surroundings = Pick<RaftHost, "apply" | "id" | "peers" | "random" | "send" | "store"> & {
  readonly clock: Pick<RaftHost["clock"], "setTimeout">;
};

export interface OwnNode extends CompactingNode {
  give(message: raft.Message): void;
  state(): raft.Node;
}

interface Wire {
  readonly pack: (messages: readonly raft.PeerMessage[]) => readonly unknown[];
  // deno-lint-ignore no-explicit-any -- each wire has its own packets
  readonly unpack: (packet: any) => readonly unknown[];
}

const [ENCODER, DECODER] = [new TextEncoder(), new TextDecoder()];
const json = (message: raft.Message): string => JSON.stringify(Message.encode(message));

export const WIRES = {
  "plain": { pack: (all) => all, unpack: (one) => [JSON.parse(json(one))] },
  "encoded": { pack: (all) => all.map(Message.encode), unpack: (one) => [one] },
  "batched": { pack: (all) => [all.map(Message.encode)], unpack: (all) => all },
  "JSON Lines in bytes": {
    pack: (all) => [ENCODER.encode(all.map(json).join("\n"))],
    unpack: (bytes) => DECODER.decode(bytes).split("\n").map((line) => JSON.parse(line)),
  },
  "envelopes and pings": {
    pack: (all) => [{ kind: "raft", sum: "f".repeat(64), items: all.map(json) }, { kind: "ping", items: [] }],
    unpack: ({ items }) => items.map((one: string) => JSON.parse(one)),
  },
  "broadcast": { pack: (all) => all.map(Message.encode), unpack: (one) => [one] },
  "opaque snapshots": {
    pack: (all) => all.map((one) => one.type === "InstallSnapshot" ? btoa(json(one)) : Message.encode(one)),
    unpack: (one) => [typeof one === "string" ? JSON.parse(atob(one)) : one],
  },
} satisfies Record<string, Wire>;

interface Disk {
  readonly hardState: O.Option<raft.HardState>;
  readonly base: raft.EntryId;
  readonly entries: readonly raft.Entry[];
  readonly snapshot: O.Option<raft.Snapshot>;
}

const EMPTY: Disk = { hardState: O.none, base: { index: 0, term: 0 }, entries: [], snapshot: O.none };
const SNAPSHOT_TIMEOUT_MS = 50;

export function ownHost(habits: HostHabits = {}): (host: Surroundings) => OwnNode {
  return (host) => new OwnHost(host, habits);
}

class OwnHost implements OwnNode {
  #node: raft.Node;
  #machine: raft.Snapshot;
  #work: (raft.Entry | raft.Snapshot)[] = [];
  #writes = 0;
  #isBusy = false;
  readonly #inbox: raft.Message[] = [];
  readonly #outgoing: raft.PeerMessage[] = [];
  readonly #first: raft.ConfigurationIds;
  readonly #isRestart: boolean;

  constructor(readonly host: Surroundings, readonly habits: HostHabits) {
    this.#first = habits.configuration ?? raft.ofVoters(...[host.id, ...host.peers].sort());
    this.#isRestart = this.#disk !== EMPTY;
    if (this.#is("bootstraps after a restart")) this.#disk = EMPTY;
    const { base, entries, hardState, snapshot } = this.#recovered();
    const empty = { index: 0, term: 0, configuration: this.#first, data: new Uint8Array() };
    this.#machine = O.getOrElse((): raft.Snapshot => empty)(snapshot);
    if (O.isSome(snapshot) && !this.#is("does not restore its snapshot at a restart")) {
      const data = this.#is("does not store the data of a snapshot") ? "" : DECODER.decode(snapshot.value.data);
      host.apply(snapshot.value.index, { snapshot: data });
    }
    const commit = O.toUndefined(hardState)?.commit ?? 0;
    const options = { ...raft.DEFAULT_OPTIONS, heartbeatTick: 3, ...habits.options };
    const started = raft.start({ id: host.id, options }, {
      hardState,
      log: raft.Log.of(base, entries),
      snapshot: habits.isLazy ? O.none : snapshot,
      applied: Math.max(this.#machine.index, this.#is("starts with its commit index as the applied one") ? commit : 0),
      configuration: this.#is("restarts with the first configuration") ? this.#first : this.#machine.configuration,
    });
    if (E.isLeft(started)) throw new Error(started.left.type);
    this.#node = started.right[0];
    if (!this.#is("ignores the outbox of start")) {
      this.#run(() => started.right[1].forEach((one) => this.#execute(one)));
    }
  }

  state(): raft.Node {
    return this.#node;
  }

  give(message: raft.Message): void {
    this.#run(() => this.#inbox.push(message));
  }

  tick(): void {
    if (this.#is("never ticks") || (this.#is("does not tick a leader") && this.#node.role === "leader")) return;
    if (this.#is("does not tick after a restart") && this.#isRestart) return;
    if (this.#node.options.promiseMs) this.give({ type: "TimeElapsed", ms: 100, suspendedMs: 0 });
    const random = this.#is("has a constant random") ? 0.5 : this.host.random();
    this.give({ type: "Tick", random: this.#is("has a random out of range") ? 1 + 9 * random : random });
  }

  propose(command: string): void {
    this.give({ type: "Propose", ticket: 0, entries: [raft.proposal(ENCODER.encode(command))] });
  }

  receive(packet: unknown): void {
    for (const value of WIRES[this.habits.wire ?? "encoded"].unpack(packet)) {
      const decoded = Message.decode(value);
      if (E.isLeft(decoded) || !("to" in decoded.right)) throw new Error("undecodable");
      if (decoded.right.to === this.host.id || this.#is("delivers to the wrong node")) this.give(decoded.right);
    }
  }

  compact(index: number): void {
    if (index !== this.#machine.index || index <= this.#disk.base.index || this.#node.log.snapshot.index > index) {
      return;
    }
    this.#run(() => {
      const snapshot = this.#snapshot();
      const entries = this.#disk.entries.filter((entry) => entry.index > index);
      this.#disk = { ...this.#disk, base: { index, term: this.#machine.term }, entries, snapshot: O.some(snapshot) };
      if (!this.#is("compacts without a snapshot")) this.#inbox.push({ type: "SnapshotAvailable", ...snapshot });
      this.#inbox.push({ type: "Compact", index });
      if (this.habits.isLazy) this.#inbox.push({ type: "SnapshotUnavailable" });
    });
  }

  #is(mistake: Mistake): boolean {
    return this.habits.mistake === mistake;
  }

  // The disk is immutable, so a closure saves the store a copy.
  get #disk(): Disk {
    return this.host.store.get<() => Disk>("disk")?.() ?? EMPTY;
  }

  set #disk(disk: Disk) {
    this.host.store.set("disk", () => disk);
  }

  #recovered(): Disk {
    const disk = this.#disk;
    const changed = (change: Partial<raft.HardState>): Disk => ({
      ...disk,
      hardState: O.map((stored: raft.HardState) => ({ ...stored, ...change }))(disk.hardState),
    });
    if (this.#is("loses the vote in a restart")) return changed({ vote: O.none });
    if (this.#is("loses the commit index in a restart")) return changed({ commit: disk.base.index });
    if (this.#is("loses the hard state")) return { ...disk, hardState: O.none };
    if (!this.#is("loses entries in a restart")) return disk;
    return this.#disk = { ...changed({ commit: disk.base.index }), entries: [] };
  }

  #run(work: () => void): void {
    if (this.#isBusy) return work();
    this.#isBusy = true;
    work();
    for (let next = this.#inbox.shift(); next !== undefined; next = this.#inbox.shift()) this.#step(next);
    this.#isBusy = false;
    const outgoing = this.#outgoing.splice(0);
    const isBroadcast = this.habits.wire === "broadcast" || this.#is("delivers to the wrong node");
    for (const peer of this.host.peers) {
      const batch = outgoing.filter(({ to }) =>
        this.#is("sends every message to one peer") ? peer === this.host.peers[0] : isBroadcast || to === peer
      );
      if (batch.length === 0) continue;
      for (const packet of WIRES[this.habits.wire ?? "encoded"].pack(batch)) this.host.send(peer, packet);
    }
  }

  #step(message: raft.Message): void {
    const [node, outbox] = (this.habits.step ?? raft.step)(this.#node, message);
    if (!this.#is("steps an old state from inside an effect")) this.#node = node;
    for (const effect of outbox) this.#execute(effect);
    this.#node = node;
  }

  #route(message: raft.Message): void {
    if ("to" in message && message.to !== this.host.id) {
      this.#outgoing.push(message);
      if (message.type !== "InstallSnapshot" || this.#is("never gives SnapshotStatus")) return;
      this.#after(SNAPSHOT_TIMEOUT_MS, () => this.#route({ type: "SnapshotStatus", peer: message.to, arrived: false }));
    } else if (this.#is("steps an old state from inside an effect")) this.#step(message);
    else this.#inbox.push(message);
  }

  #after(ms: number, work: () => void): void {
    if (ms === 0) work();
    else this.host.clock.setTimeout(() => this.#run(work), ms);
  }

  #execute(effect: raft.Effect): void {
    switch (effect.type) {
      case "Persist": {
        if (O.isSome(effect.snapshot)) this.#discardWork();
        if (
          this.#is("skips writes of only a term or a vote") && effect.entries.length === 0 && O.isNone(effect.snapshot)
        ) {
          return this.#release(effect);
        }
        if (this.#is("delivers then before its write")) {
          this.#release(effect);
          return this.#after(this.habits.diskMs ?? 30, () => this.#write(effect));
        }
        const ms = this.#is("finishes writes out of order") ? [25, 1][this.#writes++ % 2] : this.habits.diskMs ?? 0;
        return this.#after(ms, () => {
          this.#write(effect);
          this.#release(effect);
        });
      }
      case "Send":
        return this.#is("drops every Send") ? undefined : this.#route(effect.message);
      case "Apply":
      case "RestoreSnapshot": {
        const items = effect.type === "Apply" ? effect.entries : [effect.snapshot];
        const work = this.#work;
        work.push(...items);
        return this.#after(
          this.habits.applyMs ?? 0,
          () => work.splice(0, items.length).forEach((one) => this.#apply(one)),
        );
      }
      case "SnapshotWanted":
        if (this.#is("ignores SnapshotWanted") || this.#machine.index < this.#node.log.snapshot.index) return;
        return this.#route({ type: "SnapshotAvailable", ...this.#snapshot() });
      case "Fault":
        throw new Error(effect.reason.type);
    }
  }

  #discardWork(): void {
    this.#work.length = 0;
    this.#work = [];
    const others = this.#inbox.filter(({ type }) => type !== "Applied" && type !== "ApplyConfChange");
    this.#inbox.splice(0, Infinity, ...others);
  }

  #write({ entries, hardState, snapshot }: raft.Persist): void {
    const disk = O.isSome(snapshot) ? { ...this.#disk, snapshot, base: snapshot.value, entries: [] } : this.#disk;
    const end = this.#is("does not truncate the log on disk") ? Infinity : entries.at(0)?.index ?? Infinity;
    const kept = disk.entries.filter(({ index }) => index < end);
    const added = entries.filter(({ index }) => index > (kept.at(-1) ?? disk.base).index);
    this.#disk = { ...disk, hardState: O.isSome(hardState) ? hardState : disk.hardState, entries: [...kept, ...added] };
  }

  #release({ then }: raft.Persist): void {
    for (const message of then) {
      const isOwn = "to" in message && message.to === this.host.id;
      const isDropped = this.#is("drops messages to its own node")
        ? isOwn || message.type === "Persisted"
        : message.type === "Persisted"
        ? this.#is("never gives Persisted")
        : this.#is(isOwn ? "drops its own votes and acknowledgements" : "drops the messages to peers in Persist.then");
      if (isDropped) continue;
      const isMadeUp = message.type === "Persisted" && this.#is("makes up Persisted");
      this.#route(isMadeUp ? { ...message, last: { ...message.last, index: message.last.index + 1 } } : message);
    }
  }

  #apply(work: raft.Entry | raft.Snapshot): void {
    if ("configuration" in work) {
      this.#machine = work;
      if (!this.#is("does not restore a snapshot")) {
        this.host.apply(work.index, { snapshot: DECODER.decode(work.data) });
      }
      if (this.#is("gives no SnapshotAvailable after a restore")) return;
      return this.#route(this.habits.isLazy ? { type: "SnapshotUnavailable" } : { type: "SnapshotAvailable", ...work });
    }
    const { data, index, term } = work;
    const reports: raft.Message[] = this.#is("never gives Applied") ? [] : [{ type: "Applied", index }];
    let { configuration } = this.#machine;
    if (raft.isConfChange(work)) {
      const decoded = raft.decodeConfChange(work);
      const isVetoed = E.isLeft(decoded) || (this.#is("vetoes changes on one node") && this.host.id === 2);
      const changed = raft.changeConfiguration(configuration, isVetoed ? raft.NO_CHANGE : decoded.right);
      const change = isVetoed || E.isLeft(changed) ? raft.NO_CHANGE : decoded.right;
      if (E.isRight(changed)) configuration = changed.right.configuration;
      const report = { type: "ApplyConfChange", change } as const;
      if (this.#is("gives Applied before ApplyConfChange")) reports.push(report);
      else if (this.#is("gives ApplyConfChange twice")) reports.unshift(report, report);
      else if (!this.#is("never gives ApplyConfChange")) reports.unshift(report);
    } else this.host.apply(index, data);
    this.#machine = { index, term, configuration, data: ENCODER.encode(`state${index}`) };
    reports.forEach((report) => this.#route(report));
  }

  #snapshot(): raft.Snapshot {
    if (this.#is("gives a snapshot the current term")) return { ...this.#machine, term: this.#node.term + 1 };
    if (this.#is("gives a snapshot the first configuration")) return { ...this.#machine, configuration: this.#first };
    return this.#machine;
  }
}
