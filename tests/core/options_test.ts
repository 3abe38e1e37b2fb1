import { assertEquals, assertStringIncludes } from "@std/assert";
import { describe, it } from "@std/testing/bdd";
import * as E from "fp-ts/lib/Either.js";
import { DEFAULT_OPTIONS, type Options, options } from "../../core/mod.ts";
import { right } from "../support/either.ts";

describe("options()", () => {
  it("completes settings with the defaults", () => {
    assertEquals(options(), E.right(DEFAULT_OPTIONS));
    assertEquals(options({ electionTick: 20 }), E.right({ ...DEFAULT_OPTIONS, electionTick: 20 }));
  });

  it("has every optional rule off and no limits by default", () => {
    const { maxSizePerMsg, maxInflightBytes, maxUncommittedSize, readOnlyOption } = DEFAULT_OPTIONS;
    assertEquals([maxSizePerMsg, maxInflightBytes, maxUncommittedSize], [Infinity, Infinity, Infinity]);
    const { checkQuorum, preVote, disableProposalForwarding, disableConfChangeValidation, stepDownOnRemoval } =
      DEFAULT_OPTIONS;
    const rules = [checkQuorum, preVote, disableProposalForwarding, disableConfChangeValidation, stepDownOnRemoval];
    assertEquals([readOnlyOption, ...rules], ["safe", false, false, false, false, false]);
  });

  const counts = ["heartbeatTick", "electionTick", "maxInflightMsgs"] as const;
  for (const option of counts) {
    it(`requires ${option} to be a positive integer`, () => {
      for (const value of [0, -1, 1.5, NaN, Infinity, 2 ** 53]) {
        assertWrong({ [option]: value }, option, "a positive integer");
      }
    });
  }

  it("requires electionTick to be greater than heartbeatTick", () => {
    assertWrong({ electionTick: 3, heartbeatTick: 3 }, "electionTick", "greater than heartbeatTick");
    assertWrong({ electionTick: 2, heartbeatTick: 3 }, "electionTick", "greater than heartbeatTick");
    right(options({ electionTick: 4, heartbeatTick: 3 }));
  });

  const sizes = ["maxSizePerMsg", "maxInflightBytes", "maxUncommittedSize"] as const;
  for (const option of sizes) {
    it(`requires ${option} to be a byte count or Infinity`, () => {
      for (const value of [-1, 0.5, NaN, -Infinity]) assertWrong({ [option]: value }, option, "a non-negative integer");
      right(options({ [option]: Infinity }));
    });
  }

  it("accepts 0 as a size: one entry per message, one proposal at a time", () => {
    right(options({ maxSizePerMsg: 0, maxInflightBytes: 0, maxUncommittedSize: 0 }));
  });

  it("requires the in-flight window to fit one full message", () => {
    assertWrong({ maxSizePerMsg: 100, maxInflightBytes: 99 }, "maxInflightBytes", "at least maxSizePerMsg");
    assertWrong({ maxInflightBytes: 99 }, "maxInflightBytes", "at least maxSizePerMsg");
    right(options({ maxSizePerMsg: 100, maxInflightBytes: 100 }));
    right(options({ maxSizePerMsg: 100 }));
  });

  it("requires checkQuorum for lease-based reads", () => {
    assertWrong({ readOnlyOption: "leaseBased" }, "readOnlyOption", "unless checkQuorum");
    right(options({ readOnlyOption: "leaseBased", checkQuorum: true }));
  });

  it("reports the option, the requirement and the given value", () => {
    const result = options({ electionTick: 0 });
    assertEquals(E.isLeft(result) && result.left, {
      type: "OptionsError",
      option: "electionTick",
      message: "`electionTick` must be a positive integer, got 0.",
    });
  });
});

function assertWrong(settings: Partial<Options>, option: keyof Options, why: string): void {
  const result = options(settings);
  if (E.isRight(result)) throw new Error(`Accepted ${JSON.stringify(settings)}.`);
  assertEquals(result.left.option, option);
  assertStringIncludes(result.left.message, why);
}
