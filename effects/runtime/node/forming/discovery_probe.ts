// The probes with which processes find each other before they have ids (`core/forming/probe.ts`). Requests and answers
// travel as JSON. This file validates and encodes them, answers a probe, and sends probes to every address of a name.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as O from "fp-ts/lib/Option.js";
import * as t from "io-ts";
import type { Action } from "../../../../core/forming/action.ts";
import type { Address } from "../../../../core/forming/addresses.ts";
import { MAX_TERM } from "../../../../core/forming/fences.ts";
import type { Contact } from "../../../../core/forming/observation.ts";
import type { Probe, ProbeAnswer, ProbeRequest, ProbeResult, Visit } from "../../../../core/forming/probe.ts";
import type { Clock } from "../../../base/clock/clock.ts";
import type { OpenTransport } from "../../transport/transport.ts";
import { byNode, NATURAL, parseJson } from "../state/record_codec.ts";
import { ROSTER } from "../state/profile.ts";
import { clusterOf } from "../state/identity.ts";
import { describeObjection } from "./wording.ts";

const NULLABLE_STRING = t.union([t.string, t.null]);
const STRINGS = t.readonlyArray(t.string);
const INCARNATION = t.refinement(t.string, (value) => /^[0-9a-f]{16}$/.test(value));

/** Older releases take a visit for a probe without a request. */
const VISIT: t.Type<Visit, unknown> = t.intersection([
  t.type({ from: t.string, to: t.string, founders: byNode(t.string) }),
  t.partial({ vacantList: STRINGS }),
]);

const PROBE_REQUEST: t.Type<ProbeRequest, unknown> = t.intersection([
  t.type({ incarnation: INCARNATION, address: NULLABLE_STRING }),
  t.partial({ isConfigured: t.boolean, cluster: t.string, claimedId: NATURAL, appVersion: NATURAL, version: NATURAL }),
  t.partial({ ephemeralExpect: NATURAL, clusterId: t.string, isLeaving: t.boolean }),
]);

const PROBE_ANSWER: t.Type<ProbeAnswer, unknown> = t.intersection([
  t.type({
    incarnation: INCARNATION,
    founders: byNode(t.string),
    incarnations: byNode(t.string),
    hasId: t.boolean,
    sawCluster: t.boolean,
    assignedId: t.union([NATURAL, t.null]),
    leader: NULLABLE_STRING,
  }),
  t.partial({
    address: NULLABLE_STRING,
    names: STRINGS,
    hasFoundProber: t.boolean,
    foundMembers: NATURAL,
    minTerm: t.refinement(NATURAL, (term) => term < MAX_TERM),
    isIdTaken: t.boolean,
    minAppVersion: NATURAL,
    objection: t.string,
    roster: ROSTER,
    successor: INCARNATION,
    startToken: t.string,
    declarations: t.readonlyArray(t.intersection([
      t.type({ incarnation: INCARNATION }),
      t.partial({ appVersion: NATURAL, ephemeralExpect: NATURAL, version: NATURAL }),
    ])),
    standing: t.intersection([
      t.type({ clusterId: t.string, foundedAt: t.number, met: STRINGS }),
      t.partial({ hasCommands: t.boolean, restoredAt: t.number, term: NATURAL }),
    ]),
  }),
]);

/** An answer must fit into a handshake frame, which has 4,096 bytes by default. */
const MAX_ANSWER_LENGTH = 3_900;

/** Reports a probe to `observe`, and returns the encoded answer. A node that is stopping has none. */
export function answerProbe(payload: string, observe: (contact: Contact) => readonly Action[]): string {
  const [request, visit] = payload === "" ? [] : [parseJson(PROBE_REQUEST, payload), parseJson(VISIT, payload)];
  if (visit !== undefined) observe({ type: "Visited", visit });
  const actions = observe({ type: "Probed", request: O.fromNullable(request) });
  const action = actions.find((candidate) => candidate.type === "Answer");
  if (action === undefined) return "";
  return encodeAnswer({ ...action.answer, objection: action.objection && describeObjection(action.objection) });
}

/** Encodes an answer, without the `declarations` and then the last `names` if it would be too long. */
function encodeAnswer(answer: ProbeAnswer): string {
  const founders = [...answer.founders.values()];
  const names = [...new Set(answer.names)].filter((name, i) => i === 0 || !founders.includes(name));
  while (true) {
    const json = JSON.stringify(PROBE_ANSWER.encode({ ...answer, names }));
    if (json.length <= MAX_ANSWER_LENGTH) return json;
    if (answer.declarations) return encodeAnswer({ ...answer, declarations: undefined });
    if (names.length === 0) return json;
    names.pop();
  }
}

/** How long a round waits for an address whose last probe timed out. */
const SILENT_WAIT_MS = 500;

/** Far more than a name lists. Beyond that, the address that has been silent for longest is forgotten. */
const MAX_SILENT_ADDRESSES = 256;

type ProbeTransport = Pick<OpenTransport, "probe" | "resolve">;

/**
 * Sends probes. A name may go on listing a dead machine, and if each round waited for its timeout, a joining process
 * would learn its id too late. Such a probe still runs to its end, so a node that is only slow is awaited again.
 */
export class Prober {
  readonly #clock: Clock;
  readonly #silent = new Set<Address>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Probes every address that `name` resolves to. */
  async probeAll(transport: ProbeTransport, { name, payload }: Probe): Promise<readonly ProbeResult[]> {
    const json = payload === undefined ? "" : JSON.stringify("from" in payload ? VISIT.encode(payload) : payload);
    const resolved = await transport.resolve?.(name) ?? E.right([name]);
    if (E.isLeft(resolved)) return [{ name, address: name, error: resolved.left }];
    return await Promise.all(
      resolved.right.toSorted().map(async (address): Promise<ProbeResult> => {
        const probing = this.#probe(transport, address, json);
        const result = await (this.#silent.has(address) ? this.#withShortTimeout(probing) : probing);
        const answer = E.isRight(result) ? parseJson(PROBE_ANSWER, result.right) : undefined;
        return answer
          ? { name, address, answer, cluster: clusterOf(answer.founders) }
          : { name, address, error: E.isLeft(result) ? result.left : "malformed answer" };
      }),
    );
  }

  async #probe(transport: ProbeTransport, address: Address, json: string): Promise<Either<string, string>> {
    const sentAt = this.#clock.now();
    const result = await transport.probe?.(address, json) ?? E.left("unsupported");
    if (E.isRight(result) || this.#clock.now() - sentAt < SILENT_WAIT_MS) this.#silent.delete(address);
    else this.#silent.add(address);
    if (this.#silent.size > MAX_SILENT_ADDRESSES) this.#silent.delete([...this.#silent][0]);
    return result;
  }

  #withShortTimeout(probing: Promise<Either<string, string>>): Promise<Either<string, string>> {
    return new Promise((resolve, reject) => {
      const cancel = this.#clock.after(SILENT_WAIT_MS, () => resolve(E.left("no answer to the probe")));
      probing.then(resolve, reject).finally(cancel);
    });
  }
}
