// The wire format of the responses to the requests in `peer_requests.ts`. A rejection has its reason. A success has two integers,
// whose meaning depends on the request, and for a probe a report.
import * as E from "fp-ts/lib/Either.js";
import type { Either } from "fp-ts/lib/Either.js";
import * as t from "io-ts";
import { type Bytes, type EntryId, NO_BYTES } from "../../../../core/entry.ts";
import type { MemberErasure } from "../../../../core/erasure/members.ts";
import { Enumeration } from "../../../wire/enumeration.ts";
import { REJECT_REASON_CODES } from "../../../wire/names.ts";
import { WireError } from "../../../wire/wire_error.ts";
import { Writer } from "../../../wire/writer.ts";
import type { WhyRejected } from "../contract/raft_node.ts";
import { NATURAL, parseJson } from "../state/record_codec.ts";
import type { PeerRequest, PeerResponses, PeerResult, ProbeResponse, ReadPoint } from "./peer_requests.ts";
import { type ProbeReport, readProbeReport, writeProbeReport } from "./probe_report.ts";
import { decodeWith, WRITER } from "./peer_codec.ts";

/** The first byte of a response. */
const REJECTED = 0;
const SUCCEEDED = 1;

/** On the wire, every successful response is two integers and an optional report. An answer's length is the first. */
type WireResponse = readonly [number, number, ProbeReport?, Bytes?];

interface ResponseCodec<A> {
  readonly encode: (response: A) => WireResponse;
  readonly decode: (wire: WireResponse) => A;
}

const NOTHING: ResponseCodec<null> = { encode: () => [0, 0], decode: () => null };
const INTEGER: ResponseCodec<number> = { encode: (value) => [value, 0], decode: ([value]) => value };
const POSITION: ResponseCodec<EntryId> = {
  encode: ({ index, term }) => [index, term],
  decode: ([index, term]) => ({ index, term }),
};
const READ_POINT: ResponseCodec<ReadPoint> = {
  encode: ({ index, time }) => [index, time],
  decode: ([index, time]) => ({ index, time }),
};
const PROBED: ResponseCodec<ProbeResponse> = {
  encode: ({ date, durableIndex, report }) => [date, durableIndex, report],
  decode: ([date, durableIndex, report]) => ({ date, durableIndex, ...report && { report } }),
};

const MEMBER_ERASURE: t.Type<MemberErasure, unknown> = t.type({
  erased: NATURAL,
  phase: t.keyof({ Idle: null, Waiting: null, Working: null }),
  last: NATURAL,
  obstacle: t.union([t.string, t.null]),
  copies: t.readonlyArray(t.string),
});
/** Its answer is JSON. */
const ERASURE: ResponseCodec<MemberErasure> = {
  encode(report) {
    const answer = new TextEncoder().encode(JSON.stringify(report));
    return [answer.length, 0, undefined, answer];
  },
  decode([, , , answer]) {
    const report = parseJson(MEMBER_ERASURE, new TextDecoder().decode(answer));
    if (report === undefined) throw new WireError("a malformed report of an erasure");
    return report;
  },
};

const RESPONSE_CODECS: { readonly [T in keyof PeerResponses]: ResponseCodec<PeerResponses[T]> } = {
  Propose: POSITION,
  ReadPoint: READ_POINT,
  AdvanceTime: NOTHING,
  SpeedTest: INTEGER,
  IgnoreLeader: NOTHING,
  Move: NOTHING,
  Transfer: INTEGER,
  Members: INTEGER,
  Moved: INTEGER,
  Date: PROBED,
  Probe: PROBED,
  ResetTime: POSITION,
  Clients: NOTHING,
  Profile: NOTHING,
  Erasure: ERASURE,
  Question: {
    encode: (answer) => [answer.length, 0, undefined, answer],
    decode: ([, , , answer = NO_BYTES]) => answer,
  },
};

const REASONS: Enumeration<WhyRejected> = new Enumeration("reason of a rejection", {
  ...REJECT_REASON_CODES,
  Overloaded: 15,
  TooLarge: 16,
  Aborted: 17,
  Replaced: 18,
  SessionExpired: 19,
  AlreadyAcknowledged: 20,
  InvalidChange: 21,
  TooManyKeys: 22,
  InvalidRequest: 23,
  QueryFailed: 24,
  KeyReused: 25,
  DiskFull: 26,
  NotReleased: 28,
  DirectoryDeleted: 27,
  CommandFailed: 40, // never sent, because each node applies the command itself
});

export function encodeResponse<T extends PeerRequest["type"]>(type: T, response: PeerResult<T>): Bytes {
  const writer = type === "SpeedTest" || type === "Question" ? new Writer() : WRITER;
  writer.reset();
  if (E.isLeft(response)) {
    writer.u8(REJECTED);
    REASONS.write(writer, response.left);
  } else {
    const [first, second, report, answer] = RESPONSE_CODECS[type].encode(response.right);
    writer.u8(SUCCEEDED);
    writer.varint(first);
    writer.varint(second);
    if (report !== undefined) writeProbeReport(writer, report);
    if (answer !== undefined) writer.raw(answer);
    if (type === "SpeedTest") writer.raw(new Uint8Array(first));
  }
  return writer.copy();
}

export function decodeResponse<T extends PeerRequest["type"]>(type: T, bytes: Bytes): Either<string, PeerResult<T>> {
  return decodeWith(bytes, (reader) => {
    if (reader.u8() !== SUCCEEDED) return E.left(REASONS.read(reader));
    const first = reader.varint();
    const second = reader.varint();
    if (type === "SpeedTest") reader.raw(first);
    const answer = type === "Question" || type === "Erasure" ? reader.raw(first).slice() : undefined;
    return E.right(
      RESPONSE_CODECS[type].decode([first, second, reader.rest > 0 ? readProbeReport(reader) : undefined, answer]),
    );
  });
}
