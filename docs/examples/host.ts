// A complete host around the reducer: a replicated key-value store with files, WebSockets on loopback, snapshots and
// membership changes. Numbers such as (2) refer to the contract for hosts in docs/reference/reducer.md.
//
//   deno run -A host.ts 1 --new                # and 2 and 3, in other terminals; omit --new at later starts
//   curl -L localhost:7101/kv -d colour=red    # each line of the body is one command
//   curl -L localhost:7101/kv/colour
//   deno run -A host.ts 4 --new
//   curl -L -X PUT localhost:7101/members/4    # DELETE removes a member
import { unescape } from "node:querystring";
import * as E from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as Json from "fp-ts/lib/Json.js";
import * as O from "fp-ts/lib/Option.js";
import { PathReporter } from "io-ts/lib/PathReporter.js";
import * as raft from "@raftfold/raftfold/core";
import { foldPersists, peerMessageFor, Persist } from "@raftfold/raftfold/host";

/** Everything that the host needs from outside, so that `fuzzRaft` can take its place. */
export interface Shell {
  readonly id: number;
  /** The first voters of the cluster, also for a node that joins later (10). */
  readonly voters: readonly number[];
  /** The writes of earlier runs, oldest first. */
  readonly stored: readonly unknown[];
  /** Makes a write durable, atomically. With `replacesAll`, the same operation deletes all earlier writes. */
  write(json: unknown, replacesAll: boolean): void;
  send(to: number, json: unknown): void;
  apply(command: string, index: number): void;
  save(): string;
  restore(state: string, index: number): void;
  /** The number of entries between snapshots. */
  readonly snapshotEvery: number;
  /** Ends the process, because a write has failed or the node has reported a `Fault` (9). */
  stop(error: unknown): void;
}

const OPTIONS: raft.Options = {
  ...raft.DEFAULT_OPTIONS,
  preVote: true, // a node that was partitioned does not depose the leader
  checkQuorum: true,
  stepDownOnRemoval: true,
  exchangeCommit: true, // elections continue if the leader is lost during a membership change
  disableProposalForwarding: true, // only the leader learns the outcome of a proposal
  maxSizePerMsg: 100_000,
};
const DEADLINE_TICKS = 50;
const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];

/** A proposal or a read. It is done once `index` is applied, a proposal only if that entry has `term`. */
interface Pending {
  readonly settle: (outcome: string) => void;
  ticks: number;
  index?: number;
  term?: number;
}

export class Host {
  node: raft.Node;
  readonly #shell: Shell;
  readonly #inbox: raft.Message[] = [];
  readonly #ownMessages: raft.Message[] = [];
  readonly #pending = new Map<number, Pending>();
  #lastTicket = 0;
  readonly #committed: raft.Entry[] = [];
  #isSnapshotWanted = false;

  constructor(shell: Shell, readonly step: typeof raft.step = raft.step) { // (10)
    this.#shell = shell;
    const started = pipe(
      E.traverseArray(Persist.decode)(shell.stored),
      E.mapLeft((errors) => PathReporter.report(E.left(errors))),
      E.chainW((persists) => foldPersists(shell.voters, persists)),
      E.chainW((durable) => raft.start({ id: shell.id, options: OPTIONS }, durable)),
    );
    if (E.isLeft(started)) throw new Error(`Cannot start node ${shell.id}: ${JSON.stringify(started.left)}`);
    [this.node] = started.right;
    const { snapshot } = this.node;
    if (O.isSome(snapshot)) shell.restore(decoder.decode(snapshot.value.data), snapshot.value.index);
    this.#run(started.right);
  }

  /** Handles JSON from the network. Returns false if it is invalid, so that the caller closes the connection (3, 9). */
  receive(json: unknown): boolean {
    const message = peerMessageFor(this.node.id).decode(json);
    return E.isRight(message) && this.#give(message.right);
  }

  tick(random: number): void { // (6)
    this.#give({ type: "Tick", random });
    for (const [ticket, pending] of this.#pending) { // (8)
      if (++pending.ticks > DEADLINE_TICKS) this.#settle(ticket, "OutcomeUnknown");
    }
  }

  /** Resolves to "OK" once the entries are applied, and otherwise to the reason. */
  propose(entries: readonly raft.Proposal[]): Promise<string> {
    return this.#request((ticket) => ({ type: "Propose", ticket, entries }));
  }

  /** Resolves to "OK" once the state machine has every write that was acknowledged before the call. */
  read(): Promise<string> {
    // A sole voter confirms a read before it knows the commit index (11), so there the read goes through the log.
    if (raft.isSingleton(this.node.configuration)) return this.propose([raft.proposal(raft.NO_BYTES)]);
    if (this.node.role !== "leader") return Promise.resolve("NoLeader"); // only a forwarded read needs a context
    return this.#request((ticket) => ({ type: "ReadIndex", ticket, context: raft.NO_BYTES }));
  }

  /** Steps the node, unless a step is running: a call from inside an effect only joins the queue (1). */
  #give(first: raft.Message): boolean {
    if (this.#inbox.push(first) > 1) return true;
    let isAccepted = true;
    try {
      for (const message of this.#inbox) {
        const stepped = this.step(this.node, message);
        if (stepped[1].some(({ type }) => type === "Refused")) isAccepted = false;
        this.#run(stepped);
      }
      this.#inbox.length = 0;
    } catch (error) {
      this.#shell.stop(error);
    }
    return isAccepted;
  }

  /** Carries out a step and all that follows from it. No entry is left unapplied, so a snapshot overtakes none (2). */
  #run(first: raft.Step): void {
    this.#carryOut(first);
    for (let next = 0;;) { // a loop, because recursion would overflow the stack of a node that is far behind
      const message = this.#ownMessages.shift();
      if (message !== undefined) this.#carryOut(this.step(this.node, message));
      else if (next < this.#committed.length) this.#apply(this.#committed[next++]);
      else if (!this.#compactIfDue()) break;
    }
    this.#committed.length = 0;
    for (const [ticket, { index = Infinity, term }] of this.#pending) { // (8)
      const isKept = term === undefined || this.node.log.matches(index, term);
      if (index <= this.node.applied) this.#settle(ticket, isKept ? "OK" : "OutcomeUnknown");
    }
  }

  #carryOut([node, outbox]: raft.Step): void {
    this.node = node;
    for (const effect of outbox) this.#execute(effect);
  }

  #execute(effect: raft.Effect): void {
    switch (effect.type) {
      case "Persist": { // (2)
        const hasData = O.isSome(effect.hardState) || O.isSome(effect.snapshot) || effect.entries.length > 0;
        if (hasData) this.#shell.write(Persist.encode(effect), false);
        return effect.then.forEach((message) => this.#route(message));
      }
      case "Send":
        return this.#route(effect.message);
      case "Apply":
        return effect.entries.forEach((entry) => this.#committed.push(entry));
      case "RestoreSnapshot": // (5)
        this.#shell.restore(decoder.decode(effect.snapshot.data), effect.snapshot.index);
        return this.#route({ type: "SnapshotAvailable", ...effect.snapshot });
      case "SnapshotWanted":
        return void (this.#isSnapshotWanted = true);
      case "Appended": // (8)
        return this.#await(effect.ticket, effect.first + effect.count - 1, this.node.term);
      case "ReadReady":
        return this.#await(effect.ticket, effect.index);
      case "Rejected": // It also follows the `Appended` of a membership change that was dropped.
        return this.#settle(O.toNullable(effect.ticket) ?? 0, effect.reason);
      case "Refused": // (9)
        return console.warn(`Node ${this.node.id} refused a message: ${JSON.stringify(effect.reason)}`);
      case "Fault":
        throw new Error(`Node ${this.node.id} contradicts its own state: ${JSON.stringify(effect.reason)}`);
    }
  }

  #route(message: raft.Message): void { // (3)
    if (!("to" in message) || message.to === this.node.id) return void this.#ownMessages.push(message);
    this.#shell.send(message.to, peerMessageFor(message.to).encode(message));
    // Its arrival is unknown. The leader repeats it only if the peer answers a heartbeat before it acknowledges it.
    if (message.type === "InstallSnapshot") this.#route({ type: "SnapshotStatus", peer: message.to, arrived: false });
  }

  #apply(entry: raft.Entry): void { // (4)
    if (raft.isConfChange(entry)) {
      // The veto depends only on the log, so all nodes decide alike.
      const change = pipe(
        O.fromEither(raft.decodeConfChange(entry)),
        O.filter((change) => E.isRight(raft.changeConfiguration(this.node.configuration, change))),
      );
      for (const [ticket, { index, term }] of O.isNone(change) ? this.#pending : []) {
        if (index === entry.index && term === entry.term) this.#settle(ticket, "Vetoed");
      }
      this.#route({ type: "ApplyConfChange", change: O.getOrElse(() => raft.NO_CHANGE)(change) });
    } else if (entry.data.length > 0) this.#shell.apply(decoder.decode(entry.data), entry.index);
    this.#route({ type: "Applied", index: entry.index });
  }

  /** Replaces all that is stored by one write, in which a snapshot stands for the applied entries (7). */
  #compactIfDue(): boolean {
    const { applied, commit, configuration, log, term, vote } = this.node;
    const previous = O.toNullable(this.node.snapshot)?.index ?? 0;
    if (applied - previous < (this.#isSnapshotWanted ? 1 : this.#shell.snapshotEvery)) return false;
    this.#isSnapshotWanted = false;
    const snapshot: raft.Snapshot = { ...log.idAt(applied), configuration, data: encoder.encode(this.#shell.save()) };
    const state = { hardState: O.some({ term, vote, commit }), snapshot: O.some(snapshot) };
    const entries = log.slice(applied + 1, log.lastIndex);
    this.#shell.write(Persist.encode({ type: "Persist", ...state, entries, sync: true, then: [] }), true);
    this.#route({ type: "SnapshotAvailable", ...snapshot });
    this.#route({ type: "Compact", index: previous }); // later entries stay in memory, for peers that lag a little
    return true;
  }

  #request(toMessage: (ticket: number) => raft.Message): Promise<string> {
    return new Promise((settle) => {
      this.#pending.set(++this.#lastTicket, { settle, ticks: 0 });
      this.#give(toMessage(this.#lastTicket));
    });
  }

  #await(ticket: number, index: number, term?: number): void {
    Object.assign(this.#pending.get(ticket) ?? {}, { index, term });
  }

  #settle(ticket: number, outcome: string): void {
    this.#pending.get(ticket)?.settle(outcome);
    this.#pending.delete(ticket);
  }
}

/** A file with one write per line. A line counts once its line break is durable, which makes it atomic (2). */
function openFile(path: string, isNew: boolean): Pick<Shell, "stored" | "write"> {
  const fsync = (path: string): void => {
    if (path === "." && Deno.build.os === "windows") return; // Windows cannot open a directory
    using file = Deno.openSync(path, path === "." ? { read: true } : { write: true });
    file.syncSync();
  };
  // The file always has a whole line. A node that has lost it has lost its votes, and needs a new id (10).
  if (isNew) Deno.writeTextFileSync(path, "\n", { createNew: true });
  const bytes = Deno.readFileSync(path);
  if (!bytes.includes(0x0a)) throw new Error(`${path} is damaged. Replace this node by one with a new id.`);
  const lines = decoder.decode(bytes).split("\n").slice(0, -1).filter((line) => line !== "");
  Deno.truncateSync(path, bytes.lastIndexOf(0x0a) + 1); // drops a torn last write, on which no message depends
  [path, "."].forEach(fsync); // a killed process may have left its last write in the page cache
  return {
    stored: lines.map((line) => E.getOrElseW(() => `a damaged line in ${path}`)(Json.parse(line))),
    write(json, replacesAll) {
      const target = replacesAll ? `${path}.new` : path;
      Deno.writeTextFileSync(target, `${JSON.stringify(json)}\n`, { append: !replacesAll });
      fsync(target);
      if (!replacesAll) return;
      Deno.renameSync(target, path);
      fsync(".");
    },
  };
}

if (import.meta.main) {
  const [id, snapshotEvery] = [Deno.args[0], Deno.env.get("SNAPSHOT_EVERY") ?? 10_000].map(Number);
  if (!(id >= 1 && snapshotEvery >= 1)) throw new Error("Usage: [SNAPSHOT_EVERY=10000] host.ts ID [--new]");
  const portOf = (node: number): number => Number(Deno.env.get(`PORT_${node}`) ?? 7100 + node);
  const sockets = new Map<number, WebSocket>();
  let pairs = new Map<string, string>();
  // Listening comes before opening the file, so that a second process with this id fails without touching it.
  Deno.serve({ hostname: "127.0.0.1", port: portOf(id) }, async (request) => {
    const { hostname, pathname } = new URL(request.url);
    const [, route, name] = pathname.split("/").map((part) => unescape(part));
    // Nothing is authenticated, so web pages must not get in either.
    if (request.headers.has("origin") || !/^(localhost|127\.0\.0\.1)$/.test(hostname)) return reply("Forbidden", 403);
    if (route === "raft" && request.headers.has("upgrade")) {
      const { response, socket } = Deno.upgradeWebSocket(request);
      socket.onmessage = ({ data }) => host.receive(E.toUnion(Json.parse(data))) || socket.close();
      return response;
    }
    const lead = O.toNullable(host.node.lead) ?? id;
    if (lead !== id) return Response.redirect(`http://127.0.0.1:${portOf(lead)}${pathname}`, 307);
    if (route === "kv" && request.method === "GET") {
      const outcome = await host.read();
      return outcome !== "OK" ? reply(outcome) : reply(pairs.get(name) ?? "NotFound", pairs.has(name) ? 200 : 404);
    }
    if (route === "kv" && request.method === "POST") {
      const lines = (await request.text()).split(/\r?\n/).filter((line) => line !== "");
      if (lines.length === 0 || !lines.every((line) => line.includes("="))) return reply("Expected KEY=VALUE", 400);
      return reply(await host.propose(lines.map((line) => raft.proposal(encoder.encode(line)))));
    }
    const type = ({ PUT: "addNode", DELETE: "removeNode" } as const)[request.method];
    if (route !== "members" || type === undefined || !/^[1-9]\d{0,3}$/.test(name)) return reply("NotFound", 404);
    return reply(await host.propose([raft.proposeConfChange({ ...raft.NO_CHANGE, changes: [{ type, id: +name }] })]));
  });
  const reply = (text: string, status = text === "OK" ? 200 : 503): Response => new Response(`${text}\n`, { status });
  const host = new Host({
    id,
    voters: [1, 2, 3],
    ...openFile(`node-${id}.jsonl`, Deno.args.includes("--new")),
    send(to, json) { // Raft repeats what is lost, so a message is dropped while its peer is down or slow.
      const [socket, text] = [sockets.get(to), JSON.stringify(json)];
      if (socket?.readyState === WebSocket.OPEN && socket.bufferedAmount < 10_000_000) socket.send(text);
      if (socket !== undefined && socket.readyState < WebSocket.CLOSING) return;
      const dialed = new WebSocket(`ws://127.0.0.1:${portOf(to)}/raft`);
      dialed.onopen = () => dialed.send(text);
      sockets.set(to, dialed);
    },
    apply: (command) => pairs.set(command.slice(0, command.indexOf("=")), command.slice(command.indexOf("=") + 1)),
    save: () => JSON.stringify([...pairs]),
    restore: (state) => pairs = new Map(JSON.parse(state)),
    snapshotEvery,
    stop: (error) => reportError(error), // ends the process like an uncaught error
  });
  setInterval(() => host.tick(Math.random()), 100);
}
