// The lines that the guide's snippet prints, for tests that spell out a run.

export function ask(
  from: number,
  to: number,
  term: number,
  [lastLogIndex, lastLogTerm] = [0, 0],
  voteGranted = true,
): string {
  return JSON.stringify({
    to,
    request: { term, candidateId: from, lastLogIndex, lastLogTerm },
    response: { term, voteGranted },
  });
}

/** An accepted append. A string stands for an entry of the leader's term with that command. */
export function send(
  from: number,
  to: number,
  term: number,
  [prevLogIndex, prevLogTerm] = [0, 0],
  commands: readonly (string | object)[] = [],
  leaderCommit = 0,
): string {
  const entries = commands.map((command) => ({ term, ...typeof command === "string" ? { command } : command }));
  return JSON.stringify({
    to,
    request: { term, leaderId: from, prevLogIndex, prevLogTerm, entries, leaderCommit },
    response: { term, success: true },
  });
}

/** A call as two messages of their own. `extra` is added to the response. */
export function asMessages(line: string, extra: object = {}): readonly string[] {
  const { request, response, to } = JSON.parse(line);
  const from = request.leaderId ?? request.candidateId;
  return [JSON.stringify({ from, to, ...request }), JSON.stringify({ from: to, to: from, ...response, ...extra })];
}

/** Node 1 leads term 1, and commits "a" on the given followers. */
export function firstTerm(...followers: readonly number[]): readonly string[] {
  return [
    ...followers.map((to) => ask(1, to, 1)),
    ...followers.map((to) => send(1, to, 1, [0, 0], ["a"])),
    ...followers.map((to) => send(1, to, 1, [1, 1], [], 1)),
  ];
}
