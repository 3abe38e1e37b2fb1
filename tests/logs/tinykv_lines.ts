/** Lines as TinyKV prints them with `%+v`, and with the trace functions of its guide. */

export interface Fields {
  readonly prev?: readonly [index: number, term: number];
  readonly index?: number;
  readonly entries?: string;
  readonly commit?: number;
  readonly reject?: boolean;
}

/** A message on a link such as `1>2`. */
export function kv(type: string, link: string, term: number, fields: Fields = {}): string {
  const { commit = 0, entries = "", prev: [prevIndex, logTerm] = [0, 0], index = prevIndex, reject = false } = fields;
  const [from, to] = link.split(">");
  return `{MsgType:Msg${type} To:${to} From:${from} Term:${term} LogTerm:${logTerm} Index:${index} ` +
    `Entries:[${entries}] Commit:${commit} Snapshot:<nil> Reject:${reject}}`;
}

/** An election, then the leader's empty entry, replicated and committed. */
export function elect(
  leader: number,
  term: number,
  prev: readonly [index: number, term: number],
  voters: readonly number[],
): readonly string[] {
  const index = prev[0] + 1;
  const entries = `term:${term} index:${index} `;
  return [
    kv("Hup", `${leader}>${leader}`, 0),
    ...voters.map((id) => kv("RequestVote", `${leader}>${id}`, term, { prev })),
    ...voters.map((id) => kv("RequestVoteResponse", `${id}>${leader}`, term)),
    ...voters.map((id) => kv("Append", `${leader}>${id}`, term, { prev, entries, commit: prev[0] })),
    ...voters.map((id) => kv("AppendResponse", `${id}>${leader}`, term, { index })),
    ...voters.map((id) => kv("Heartbeat", `${leader}>${id}`, term, { commit: index })),
    ...voters.map((id) => kv("HeartbeatResponse", `${id}>${leader}`, term)),
  ];
}

/** Node 2 acknowledges a committed entry, and in the last line votes for node 3, which lacks it. */
export function staleVote([index, term]: readonly [number, number]): readonly string[] {
  const prev = [index + 1, term + 1] as const;
  return [
    ...elect(1, term + 1, [index, term], [2, 3]),
    kv("Append", "1>2", term + 1, { prev, entries: `term:${term + 1} index:${index + 2} data:"x" ` }),
    kv("AppendResponse", "2>1", term + 1, { index: index + 2 }),
    kv("Heartbeat", "1>2", term + 1, { commit: index + 2 }),
    kv("RequestVote", "3>2", term + 2, { prev }),
    kv("RequestVoteResponse", "2>3", term + 2),
  ];
}

export function goTest(name: string, outcome: "PASS" | "FAIL", ...lines: readonly string[]): readonly string[] {
  return [`=== RUN   ${name}`, ...lines, `--- ${outcome}: ${name} (0.00s)`];
}

export interface State {
  readonly role?: "Follower" | "Candidate" | "Leader";
  readonly term?: number;
  readonly vote?: number;
  /** Traces of earlier releases omit it. */
  readonly lead?: number;
  readonly elapsed?: number;
  readonly commit?: number;
  /** The term of each entry, from index 1. */
  readonly log?: readonly number[];
  /** The match indexes of nodes 1, 2 and 3. */
  readonly match?: readonly number[];
}

/** One step of node 1. `after` lists what changes. */
export function traced(before: State, input: string, after: State, ...sent: readonly string[]): readonly string[] {
  return [
    `raft-before ${stateOf(before)} ${input}`,
    ...sent.map((message) => `raft-sent id=1 ${message}`),
    `raft-after ${stateOf({ ...before, ...after })}`,
  ];
}

function stateOf(
  { commit = 0, elapsed = 0, lead, log = [], match = [0, 0, 0], role = "Follower", term = 2, vote = 0 }: State,
): string {
  return `id=1 role=State${role} term=${term} vote=${vote}${lead === undefined ? "" : ` lead=${lead}`} ` +
    `elapsed=${elapsed} commit=${commit} last=${log.length} ` +
    `log=[${log.map((term, i) => `${i + 1}/${term}`).join(" ")}] match=map[${
      match.map((one, i) => `${i + 1}:${one}`).join(" ")
    }]`;
}
