import type { Logger as NestLogger } from "@nestjs/common";
import type { Logger as PinoLogger } from "pino";
import type { Logger } from "@raftfold/raftfold";

export const fromPino = (pino: PinoLogger): Logger => ({
  log: (level, message, fields) => pino[level]({ ...fields }, message),
});
export const fromNest = (nest: NestLogger): Logger => ({
  log: (level, message, fields) => nest[level === "info" ? "log" : level]({ ...fields, message }),
});
