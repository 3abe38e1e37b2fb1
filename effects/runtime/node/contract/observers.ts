// The settings through which a program observes its node. An exception from one of them does not reach the node.
import { contain, containMethods, logFailureOnce } from "../../../base/logging/contain.ts";
import type { Logger } from "../../../base/logging/logger.ts";
import type { NodeTracer } from "../../telemetry/trace.ts";
import type { Meters, Recorder } from "./settings.ts";

interface Observers {
  readonly meters?: Meters;
  readonly recorder?: Recorder;
  readonly tracer?: NodeTracer;
}

export function containObservers({ meters, recorder, tracer }: Observers, logger: Logger): Observers {
  return {
    meters: meters && containMethods(logger, "meters", meters, ["sync", "apply"]),
    recorder: recorder && containRecorder(recorder, logger),
    tracer: tracer && containTracer(tracer, logger),
  };
}

function containTracer(tracer: NodeTracer, logger: Logger): NodeTracer {
  return {
    proposal: contain(logger, "tracer", () => {
      const trace = tracer.proposal();
      const stages = ["forwarded", "appended", "committed", "applied", "failed"] as const;
      return trace ? containMethods(logger, "tracer", trace, stages) : undefined;
    }),
  };
}

function containRecorder(recorder: Recorder, logger: Logger): Recorder {
  return {
    ...containMethods(logger, "recorder", recorder, ["begin", "folded"]),
    // `contain` logs a rejection but still returns the rejected promise, and the node awaits this one.
    async close(...why): Promise<void> {
      try {
        await recorder.close(...why);
      } catch (error) {
        logFailureOnce(logger, "recorder", error);
      }
    },
  };
}
