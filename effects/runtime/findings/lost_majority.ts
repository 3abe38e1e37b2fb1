// The advice for a cluster of ephemeral members that has lost its majority. A waiting process logs it, and the
// diagnosis recognizes it in that process's report.

/** It has no final period, because callers embed it in their own sentences. */
export const LOST_MAJORITY =
  "If no other process has a leader either, start a majority of the voters with their data. " +
  "If their release keeps crashing, change the image of the existing pods; do not delete them. " +
  "Only if that data is gone, scale to zero, wait until every process has ended, and start again with empty directories or " +
  "from a backup";
