// Invariants on the effects of a single step.
import * as O from "fp-ts/lib/Option.js";
import { sameId } from "../../../core/entry.ts";
import { type Check, violated } from "./check.ts";

/** Each change of role, term or leader is reported once, with the reason. */
export function everyRoleChangeIsExplained(): Check {
  const name = "Every role change is explained";
  return {
    name,
    stepped({ host, before, after, outbox }) {
      const changed = before.role !== after.role || before.term !== after.term || !sameId(before.lead, after.lead);
      let emitted = 0;
      for (let i = 0; i < outbox.length; i++) if (outbox[i].type === "RoleChanged") emitted++;
      if (emitted === (changed ? 1 : 0)) return;
      const what = `${before.role} of term ${before.term} to ${after.role} of term ${after.term}`;
      violated(name, `node ${host.id} went from ${what} and emitted RoleChanged ${emitted} times`);
    },
  };
}

/** An accepted `Append` is acknowledged up to its last entry, or up to what was committed before, and no further (§5.3). */
export function acknowledgementsAreVerified(): Check {
  const name = "An acknowledgement covers what the message has verified";
  return {
    name,
    stepped({ host, before, message, outbox }) {
      if (message.type !== "Append") return;
      const verified = Math.max(before.commit, message.prev.index + message.entries.length);
      for (const effect of outbox) {
        if (effect.type !== "Persist") continue;
        for (const then of effect.then) {
          if (then.type !== "AppendResponse" || O.isSome(then.hint) || then.index <= verified) continue;
          violated(
            name,
            `node ${host.id} acknowledged index ${then.index}, but the Append verified its log only up to ${verified}`,
          );
        }
      }
    },
  };
}

/** Between correct nodes, no step returns `Refused` or `Fault`. */
export function nobodyObjects(): Check {
  const name = "The reducer refuses nothing from correct nodes";
  return {
    name,
    stepped({ host, outbox }) {
      for (let i = 0; i < outbox.length; i++) {
        const effect = outbox[i];
        if (effect.type !== "Refused" && effect.type !== "Fault") continue;
        violated(name, `node ${host.id} returned ${effect.type} ${JSON.stringify(effect.reason)}`);
      }
    },
  };
}
