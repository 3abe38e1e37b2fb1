// The messages that a worker of `startJob` logs. Each says what has happened and what the operator can do.

export const CANNOT_RUN = "This worker cannot run its job until it is restarted.";

const DATA_DIR_REMEDY = "Set dataDir to a path that builds and deploys leave alone.";

export const DAMAGED_DIRECTORY_REMEDY =
  "If its directory is damaged, stop all workers and delete it. The fence still rises.";

export const JOB_STARTS_AGAIN =
  "The job's directory was deleted or replaced, so the job stops and starts again in the new one. " +
  DATA_DIR_REMEDY;

export const MEMBER_LOST_DATA =
  "The job's directory was deleted or replaced, so this member stops. It can rejoin only while a " +
  "majority of the cluster has its data. Otherwise the job stays stopped until you stop every worker, delete this " +
  `directory on every machine, and start them again. ${DATA_DIR_REMEDY}`;

export const DISPLACED = "Another worker has taken over the job's directory while this one was blocked or paused, or " +
  "holder.note was deleted. The job stops here, and this worker stands by. Install `flock` for every worker, and " +
  "keep the directory on a local disk, so that a blocked holder keeps its job.";

export const SUPERSEDED =
  "Another worker has taken over the job's directory although this one held the lock, so file locks " +
  "do not exclude workers on this file system. This worker does not run the job again until it is restarted. Move " +
  "dataDir to a local disk or a named volume, or give each container its own directory and use `cluster`. See " +
  "docs/reference/start-job.md#file-systems-whose-locks-do-not-exclude.";

export const REPLACED =
  "startJob was called again for the same directory, so the new job replaces the running one. That is " +
  "expected after a hot reload. Two different jobs each need their own name with local, or their own ports and " +
  "dataDir with cluster. To replace a job without this message, close it first.";

export const RELOAD_WAITS =
  "startJob has replaced a job whose run has not returned yet, and the new job waits for it, " +
  "for up to a minute. Pass `signal` to everything that the job awaits, or restart the process.";

export const RELOAD_GIVES_UP =
  "The run of the replaced job has not returned within a minute, so the new job starts beside it.";

export const SHORTAGE =
  "This worker lacks file descriptors or memory, so it passes the job's directory on and stands by.";
