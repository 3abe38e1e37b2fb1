// The types that 0.11.0 added, as programs write and infer them. This file is only type-checked.
import type { Either } from "fp-ts/lib/Either.js";
import type * as core from "../../../../core/mod.ts";
import { type LogReport, scanLog, type ScannedStep } from "../../../../effects/replay/message_log/mod.ts";

/** A program may switch over the verdicts without a default. */
export const exitCodes: Record<NonNullable<LogReport["verdict"]>, number> = { passed: 0, incomplete: 0, failed: 1 };

export const reasonsOf = (report: LogReport): readonly string[] | undefined => report.incompleteBecause;

/** Both fields are optional. */
export const asReport = (report: Omit<LogReport, "incompleteBecause" | "verdict">): LogReport => report;

interface Step {
  readonly line: number;
  readonly at: number | null;
  readonly node: number;
  readonly followsRestart: boolean;
  readonly before: core.Node;
  readonly message: core.Message;
  readonly after: core.Node;
  readonly outbox: core.Outbox;
}

export const scan: (log: string | core.Bytes | Iterable<string>) => Either<Error, readonly Step[]> = scanLog;

/** A test may build a step of its own. */
export const asScanned = (step: Step): ScannedStep => step;
