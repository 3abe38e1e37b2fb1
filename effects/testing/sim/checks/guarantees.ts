// The client-visible guarantees: a cluster must be indistinguishable from a single state machine that applies the log.

/** The name and description of each check. */
export const JUDGEMENTS = {
  "Equal Replicas": "All state machines apply the same commands in the same order, and give the same replies.",
  "Right Replies":
    "Clients receive the reply to their own command, and only query results that the state machine returned.",
  "Same as One Machine": "A single state machine that applies the same commands gives the same replies and answers.",
  "Real-Time Order": "A request that was answered takes effect before any request that was sent later.",
  "Lasting Writes": "Every acknowledged command is eventually applied on every node.",
  "Rejected Is Not Applied": "A rejected command is never applied.",
  "Exactly Once": "A command that is retried with the same idempotency key or in a session is applied once.",
  "Session Order": "The commands of a session are applied in the order of the calls.",
  "Timely Answers": "Every request is answered by its deadline.",
  "Recovery": "After the last fault, every node soon serves every client again.",
  "Leader Work": "`whileLeader` runs on at most one node, after the log is applied, and resumes after healing.",
  "Complete Watches": "A watch delivers every command once and in order, or reports a gap.",
  "Log Time":
    "One wrong clock does not advance log time, reads see no expired state, and deadlines fire in an idle cluster.",
  "Application": "The application's `judge` function reports no failure.",
} as const;

/** The name of a check. */
export type Judgement = keyof typeof JUDGEMENTS;

/** Reports a violated check with a description. */
export type ReportViolation = (check: Judgement, sentence: string) => void;
