/** Only a version of the machine that is not in force has the query, so its caller may retry after the rollout. */
export class QueryNotReleased extends Error {}
