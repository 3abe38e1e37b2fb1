// Answers the requests that peers send beside Raft's messages (`peers/peer_requests.ts`), such as forwarded proposals, reads and probes.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import { pipe } from "fp-ts/lib/function.js";
import * as O from "fp-ts/lib/Option.js";
import type { Bytes, NodeId, Proposal } from "../../../core/entry.ts";
import { dateOf } from "../../base/clock/clock.ts";
import { decodeEnvelope } from "../session/envelope.ts";
import type { ChangeRequests } from "./admin/change_requests.ts";
import type { PeerAdmission } from "./peers/admission.ts";
import type { ApplyProgress } from "./replica/apply.ts";
import type { ClientDirectory } from "./peers/client_directory.ts";
import type { Connections } from "./leadership/connections.ts";
import type { NodeContext } from "./state/engine.ts";
import type { DiskWatch } from "./replica/disk_space.ts";
import type { Eraser } from "./erasure/eraser.ts";
import type { Integrity } from "./replica/integrity.ts";
import type { JobRecord } from "./leadership/job_record.ts";
import type { LeaderWork } from "./leadership/leader_work.ts";
import type { Leadership } from "./leadership/leadership.ts";
import type { Moves } from "./leadership/moves.ts";
import { asksForConfirmation, type Confirmation } from "./forming/confirmation.ts";
import type { Membership } from "./forming/membership.ts";
import type { PeerNetwork } from "./peers/peer_network.ts";
import type { PeerProbes } from "./peers/peer_probes.ts";
import { decodeRequest } from "./peers/peer_codec.ts";
import { encodeResponse } from "./peers/response_codec.ts";
import type { PeerRequest, ProbeResponse } from "./peers/peer_requests.ts";
import type { ProbeReport } from "./peers/probe_report.ts";
import { SeenRequests } from "./peers/peer_rpc.ts";
import type { Questions } from "./peers/questions.ts";
import type { ProposeError, WhyRejected } from "./contract/raft_node.ts";
import type { ReadIndexResult, ReadRounds } from "./requests/read_rounds.ts";
import type { AnyMachineSnapshots } from "./replica/snapshots.ts";
import type { Stamping } from "./requests/stamping.ts";
import type { Writes } from "./requests/writes.ts";

export interface PeerServiceParts extends NodeContext {
  readonly applier: ApplyProgress;
  readonly changeRequests: Pick<ChangeRequests, "serve">;
  readonly clients: ClientDirectory;
  readonly cluster: PeerAdmission;
  readonly confirmation: Pick<Confirmation, "commitEntry">;
  readonly connections: Connections;
  readonly disk: DiskWatch;
  readonly eraser: Pick<Eraser, "report">;
  readonly leadership: Leadership;
  readonly integrity: Integrity;
  readonly job: JobRecord;
  readonly leaderWork: Pick<LeaderWork, "graceMs" | "hasHadWork">;
  readonly membership: Pick<Membership<never>, "move">;
  readonly moves: Moves;
  readonly network: PeerNetwork;
  readonly probes: PeerProbes;
  readonly questions: Pick<Questions, "answer">;
  readonly readRounds: ReadRounds;
  readonly releases: { readonly isRehearsing: boolean } | undefined;
  readonly snapshots: Pick<AnyMachineSnapshots, "room">;
  readonly stamping: Stamping;
  readonly writes: Pick<Writes<never, never>, "receive">;
}

export class PeerService {
  readonly #parts: PeerServiceParts;
  readonly #seen = new SeenRequests();

  constructor(parts: PeerServiceParts) {
    this.#parts = parts;
    parts.network.track(this.#seen.byPeer);
  }

  /** Answers a request. A duplicate gets no response. */
  async request(from: NodeId, payload: Bytes): Promise<Bytes> {
    this.#parts.connections.heard(from);
    const response = this.#parts.cluster.received(from) === null ? this.#parts.integrity.respond(from, payload) : null;
    if (response !== null) return response;
    const decoded = decodeRequest(payload);
    if (E.isLeft(decoded)) throw new Error(decoded.left);
    const [id, request] = decoded.right;
    if (!this.#seen.isFirst(from, id)) return await new Promise(() => {}); // The transport then sends nothing.
    if (request.type === "Profile") {
      this.#parts.cluster.profileChanged(from, request.profile);
      return encodeResponse(request.type, E.right(null));
    }
    if (this.#parts.cluster.received(from) !== null) return encodeResponse(request.type, E.left("Aborted"));
    if (request.type === "Propose" && !request.proposals.every(isReadable)) {
      throw new Error("A forwarded entry is malformed.");
    }
    if (request.type === "Propose" && this.#seen.isOvertaken(from, id)) {
      return encodeResponse(request.type, E.left("Aborted"));
    }
    return await this.#serve(request);
  }

  /** Resolves with the encoded response. Rejects if the outcome is unknown, so that the peer receives none. */
  async #serve(request: Exclude<PeerRequest, { type: "Profile" }>): Promise<Bytes> {
    const { changeRequests, clients, membership, network, readRounds, stamping, writes } = this.#parts;
    switch (request.type) {
      case "Propose":
        network.timing.requestForwarded();
        return encodeResponse(request.type, await writes.receive(request.proposals, request.term));
      case "ReadPoint": {
        network.timing.requestForwarded();
        const { type, witness } = request;
        return encodeResponse(
          type,
          await new Promise<ReadIndexResult>((settle) => readRounds.request({ witness, settle })),
        );
      }
      case "AdvanceTime":
        stamping.advanceTo(request.time);
        return encodeResponse(request.type, E.right(null));
      case "SpeedTest":
        return encodeResponse(request.type, E.right(request.bytes));
      case "IgnoreLeader":
        void this.#parts.leadership.notify({
          type: "IgnoreRequested",
          term: request.term,
          reason: request.reason ?? "SlowToMajority",
        });
        return encodeResponse(request.type, E.right(null));
      case "Move":
        this.#parts.moves.expect(request);
        return encodeResponse(request.type, E.right(null));
      case "Transfer":
        return encodeResponse(
          request.type,
          pipe(await this.#parts.leadership.transfer(request, {}), E.mapLeft(whyRejected)),
        );
      case "Members":
        if (asksForConfirmation(request.changes)) return encodeResponse(request.type, await this.#confirm());
        return encodeResponse(request.type, this.#indexAfter(await changeRequests.serve(request.changes)));
      case "Moved":
        return encodeResponse(request.type, this.#indexAfter(await membership.move(request.id, request.address)));
      case "Date":
        return encodeResponse(request.type, E.right(this.#dateResponse()));
      case "Probe":
        return encodeResponse(request.type, E.right({ ...this.#dateResponse(), report: this.#report() }));
      case "Question":
        return encodeResponse(request.type, this.#parts.questions.answer(request.question));
      case "Erasure":
        return encodeResponse(request.type, E.right(await this.#parts.eraser.report()));
      case "ResetTime":
        return encodeResponse(request.type, await stamping.reset());
      case "Clients":
        clients.learn(request.id, request.addresses);
        return encodeResponse(request.type, E.right(null));
    }
  }

  /** Commits one more entry, with which a majority stores the commit index of an earlier change. */
  async #confirm(): Promise<Either<WhyRejected, number>> {
    const { applier, clock, confirmation, settings, signal } = this.#parts;
    const failure = await confirmation.commitEntry(clock.now() + settings.requestTimeoutMs, signal);
    return failure === null ? E.right(applier.index) : E.left(failure);
  }

  /** The response to a change is an index that includes it. */
  #indexAfter(outcome: Either<ProposeError, unknown>): Either<WhyRejected, number> {
    return E.isLeft(outcome) ? E.left(whyRejected(outcome.left)) : E.right(this.#parts.applier.index);
  }

  #report(): ProbeReport {
    const { applier, disk: { own: disk }, engine: { node }, leadership: { isEligible, priority, stalled } } =
      this.#parts;
    const { waitsForRoom } = this.#parts.snapshots.room;
    const isApplying = node.log.snapshot.index <= applier.index && applier.index < node.commit;
    // A successor would not have to rehearse a migration, so that pause counts against a leader.
    const isPaused = isApplying && applier.isHeld && this.#parts.releases?.isRehearsing !== true;
    const workGraceMs = this.#parts.leaderWork.graceMs();
    return {
      promiseMs: node.options.promiseMs ?? 0,
      priority,
      isEligible: isEligible && !waitsForRoom,
      ...waitsForRoom && { waitsForRoom: true },
      stalled,
      applied: applier.index,
      disk,
      links: this.#parts.probes.links(),
      hasLeaderWork: this.#parts.leaderWork.hasHadWork,
      work: this.#parts.leadership.work,
      job: this.#parts.job.report(),
      sinceBlockMs: this.#parts.probes.sinceBlockMs(),
      ...isApplying && { isApplying },
      ...isPaused && { isPaused },
      ...workGraceMs > 0 && { workGraceMs },
    };
  }

  #dateResponse(): ProbeResponse {
    const { clock, engine: { node } } = this.#parts;
    // Only committed entries are claimed, since a later leader may truncate the others. A received snapshot
    // counts as stable before it is durable, and a crash would then look like a rollback.
    const durableIndex = O.isSome(node.pendingSnapshot) ? 0 : Math.min(node.stable, node.commit);
    return { date: dateOf(clock), durableIndex };
  }
}

function isReadable({ type, data }: Proposal): boolean {
  return type === "normal" && E.isRight(decodeEnvelope(data));
}

/** Only rejections can be encoded. For other errors the request fails, which the peer treats as an unknown outcome. */
function whyRejected(error: ProposeError): WhyRejected {
  if (error.type === "Rejected") return error.reason;
  throw new Error(`The outcome is not known: ${error.type}.`);
}
