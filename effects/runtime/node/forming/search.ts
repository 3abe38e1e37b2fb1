// The search of a process that has no id yet. It listens for probes, probes its peers in rounds, and passes the results
// to the forming state machine (`core/forming`), until that assigns the process a place or gives up.
//
// A place is an id together with the cluster's founders, which are its initial members.
import * as E from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import type { Action, Wait } from "../../../../core/forming/action.ts";
import { knownPeer } from "../../../../core/forming/handshake.ts";
import type { Observation } from "../../../../core/forming/observation.ts";
import type { Probe, ProbeResult } from "../../../../core/forming/probe.ts";
import { type Config, type Forming, idle } from "../../../../core/forming/state.ts";
import { listedFounders } from "../../../../core/forming/search.ts";
import { stepForming } from "../../../../core/forming/step.ts";
import { raceWithAbort } from "../../../base/abortable.ts";
import { type Clock, dateOf, systemClock, wait } from "../../../base/clock/clock.ts";
import { defaultLogger } from "../../../base/logging/writers.ts";
import { type Logger, silentLogger } from "../../../base/logging/logger.ts";
import { type Random, randomName, systemRandom } from "../../../base/random/random.ts";
import type { OpenStorage } from "../../storage/storage.ts";
import { DISCOVERING } from "../../transport/refusal.ts";
import { UNASSIGNED_ID } from "../../transport/tcp/handshake.ts";
import type { OpenTransport, Transport, TransportHandler } from "../../transport/transport.ts";
import { MIN_PEER_VERSION } from "../state/cluster_versions.ts";
import { answerProbe, Prober } from "./discovery_probe.ts";
import { loadMetadata, type NodeMetadata, saveMetadata, withStored } from "../state/metadata.ts";
import { clusterOf } from "../state/identity.ts";
import { LONG_WAIT_MS } from "./node_forming.ts";
import { raiseTerm } from "./start_over.ts";
import { describeWait, explainWait, startFailure } from "./wording.ts";

/** `DiscoveryOptions` documents these fields. */
export interface SearchOptions {
  readonly transport: Transport;
  readonly signal?: AbortSignal;
  readonly logger?: Logger;
  readonly clock?: Clock;
  readonly random?: Random;
  readonly onWait?: (reason: string, state: string, met: Wait["met"], why: Wait["reason"]) => void;
}

export type StartNode = Extract<Action, { type: "StartNode" }>;

/** Carries out the action `Search`, and those that follow it until the node may start. */
export class Search {
  readonly #storage: OpenStorage;
  readonly #options: SearchOptions;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #beganAt: number;
  readonly #prober: Prober;
  #state: Forming;
  #metadata: NodeMetadata;
  #transport: OpenTransport | undefined;
  /** The results of the last round, for the log. */
  #results: readonly ProbeResult[] = [];
  #reported: { readonly reason: string; readonly at: number };

  constructor(storage: OpenStorage, options: SearchOptions, config: Config) {
    this.#storage = storage;
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#logger = options.logger ?? defaultLogger;
    this.#beganAt = this.#clock.now();
    this.#prober = new Prober(this.#clock);
    this.#state = idle(config);
    this.#metadata = loadMetadata(storage.found);
    this.#reported = { reason: "", at: this.#beganAt };
  }

  async run(): Promise<StartNode> {
    try {
      let actions: readonly Action[] = [{ type: "Search" }];
      while (true) {
        const [action, ...rest] = actions;
        if (action.type === "StartNode") return action;
        const observation = await this.#run(action);
        actions = observation ? [...rest, ...this.#observe(observation)] : rest;
      }
    } finally {
      await this.#transport?.close();
    }
  }

  #observe(observation: Observation): readonly Action[] {
    const [state, actions] = stepForming(this.#state, observation);
    this.#state = state;
    return actions;
  }

  async #run(action: Action): Promise<Observation | void> {
    const { signal } = this.#options;
    switch (action.type) {
      case "Search":
        return await this.#open();
      case "Store":
        this.#metadata = withStored(this.#metadata, action.stored);
        saveMetadata(this.#storage, this.#metadata);
        return await this.#storage.sync();
      case "Ask":
      case "Probe": {
        signal?.throwIfAborted();
        const round = action.type === "Ask" ? this.#ask(action.probes, action.ms) : this.#probe(action.probes);
        this.#results = await raceWithAbort(round, signal); // A slow lookup must not delay a shutdown.
        return { type: "Round", results: this.#results, waitedMs: this.#clock.now() - this.#beganAt };
      }
      case "Wait":
        this.#reportWait(action);
        return await wait(action.ms, this.#clock, signal);
      case "RaiseTerm":
        raiseTerm(this.#storage, this.#clock, action.minTerm);
        return await this.#storage.sync();
      case "Identify":
        return await this.#identify(action);
      case "Fail":
        throw startFailure(action.reason, this.#results);
    }
  }

  async #open(): Promise<Observation> {
    const { random = systemRandom, transport } = this.#options;
    const { contacts, sawCluster, unconfirmed } = this.#metadata;
    // Peers reserve an id for the incarnation that they have seen, so it must survive a restart.
    const incarnation = this.#metadata.incarnation ?? randomName(random);
    await this.#run({ type: "Store", stored: { incarnation } });

    const opened = await transport.open({
      id: UNASSIGNED_ID,
      incarnation,
      address: O.none,
      clock: this.#clock,
      random,
      logger: silentLogger,
      cluster: clusterOf(listedFounders(this.#state.config)),
      probed: (payload) => answerProbe(payload, (contact) => this.#observe(contact)),
      met: (_, address) => void this.#observe({ type: "Dialed", address }),
    }, REFUSE_ALL);
    if (E.isLeft(opened)) return { type: "CannotSearch", sawCluster, message: opened.left.message };
    this.#transport = opened.right;

    const { address: boundAddress, probe, resolve } = this.#transport;
    const { expect, seeds } = this.#state.config;
    const canResolve = resolve !== undefined;
    const needsResolve = (O.toUndefined(expect) ?? 0) > seeds.length;
    if (probe !== undefined && (canResolve || !needsResolve)) {
      return {
        type: "SearchBegan",
        stored: { contacts, incarnation, sawCluster, unconfirmed },
        boundAddress,
        canResolve,
      };
    }
    const message = `Cannot start discovery: the transport has no \`${probe ? "resolve" : "probe"}\` method.`;
    return { type: "CannotSearch", sawCluster, message };
  }

  async #probe(probes: readonly Probe[]): Promise<readonly ProbeResult[]> {
    return (await Promise.all(probes.map((probe) => this.#prober.probeAll(this.#transport ?? {}, probe)))).flat();
  }

  /**
   * Like `#probe`, but waits for at most `ms`. Every name has a result without an answer, followed by what has arrived.
   */
  async #ask(probes: readonly Probe[], ms: number): Promise<readonly ProbeResult[]> {
    const results: ProbeResult[] = probes.map(({ name }) => ({ name, address: name }));
    const done = new AbortController();
    void Promise.all(probes.map(async (probe) => results.push(...await this.#probe([probe])))).then(() => done.abort());
    await wait(ms, this.#clock, done.signal);
    return [...results];
  }

  #reportWait({ met, reason: why, state }: Wait): void {
    const reason = describeWait(why);
    const explanation = explainWait(why, this.#results);
    this.#options.onWait?.(explanation, state, met, why);
    const isOverdue = this.#clock.now() - this.#reported.at >= LONG_WAIT_MS;
    if (reason === this.#reported.reason && !isOverdue) return;
    this.#reported = { reason, at: this.#clock.now() };
    const errors = this.#results.flatMap(({ address, error }) => error === undefined ? [] : `${address}: ${error}`);
    this.#logger.log(isOverdue ? "error" : "info", `Waiting for discovery: ${explanation}.`, {
      state,
      errors: errors.join("; "),
    });
  }

  /** Durably gives the data directory its id, and records what the founders have declared. */
  async #identify(
    { declarations, incarnation, incarnations, place }: Extract<Action, { type: "Identify" }>,
  ): Promise<void> {
    const { founders: members, id } = place;
    const peers = new Map(
      [...incarnations].map(([id, peerIncarnation]) => {
        const declared = declarations.find(({ incarnation }) => incarnation === peerIncarnation);
        const { appVersion = 0, ephemeralExpect, version = MIN_PEER_VERSION } = declared ?? {};
        return [id, { ...knownPeer(peerIncarnation, 0), appVersion, ephemeralExpect, version }];
      }),
    );
    const foundedAt = dateOf(this.#clock);
    saveMetadata(this.#storage, { ...this.#metadata, foundedAt, sawCluster: !members.has(id), peers });
    await this.#storage.identify({ cluster: clusterOf(members), id, incarnation, members });
    this.#logger.log("info", members.has(id) ? "Bootstrapping a new cluster." : "Joining an existing cluster.", {
      id,
      founders: [...members].map(([id, address]) => `${id}=${address}`).join(","),
      answers: describeResults(this.#results),
    });
  }
}

function describeResults(results: readonly ProbeResult[]): string {
  return results.flatMap(({ address, answer }) =>
    answer === undefined ? [] : `${address}: ${answer.hasId ? "member" : "empty"} ${answer.incarnation}`
  ).join("; ");
}

/** A process without an id answers only probes. */
const REFUSE_ALL: TransportHandler = {
  admit: () => E.left(DISCOVERING),
  offerSnapshot: () => E.left(DISCOVERING),
  request: () => Promise.reject(new Error(DISCOVERING)),
  receive: () => {},
  snapshotReceived: () => {},
  unreachable: () => {},
};
