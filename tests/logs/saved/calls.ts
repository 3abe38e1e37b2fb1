// Successful calls of term 1 in another Raft with empty logs, as their handlers log them.

export interface Call {
  readonly from: number;
  readonly to: number;
  readonly request: object;
  readonly response: object;
}

export function vote(from: number, to: number): Call {
  const request = { term: 1, candidateId: from, lastLogIndex: 0, lastLogTerm: 0 };
  return { from, to, request, response: { term: 1, voteGranted: true } };
}

export function heartbeat(from: number, to: number): Call {
  const request = { term: 1, leaderId: from, prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0 };
  return { from, to, request, response: { term: 1, success: true } };
}
