// The details of the selected step: input, state changes, effects and message outcomes.
import type { ComponentChildren, JSX } from "preact";
import { whyIgnored } from "../../../describe/describe.ts";
import type { Fate } from "../../timeline/timeline.ts";
import type { SentMessageView } from "../step_details.ts";
import { formatTime } from "./format_time.ts";
import { jumpToStep } from "./navigation.ts";
import { branch, isLogged, nodeName, selectedDetails } from "./store.ts";

export function StepPanel(): JSX.Element {
  const { value } = selectedDetails;
  if (value === null) return <section class="step" aria-busy="true" />;
  const when = value.at === null ? "" : `, ${formatTime(value.at, branch.value?.columns.at[0] ?? 0)}`;
  return (
    <section class="step" aria-labelledby="step">
      <h2 id="step">
        {value.number === 0 ? "Before the first step" : `Step ${value.number}: node ${nodeName(value.node)}`}
        <small>{value.number === 0 ? "" : `its step ${value.step} of run ${value.run}${when}`}</small>
      </h2>
      <p class="message">
        {value.input}
        {value.cause === null ? null : (
          <span>
            {" – "}
            <StepLink number={value.cause}>sent in step {value.cause}</StepLink>
          </span>
        )}
      </p>
      {value.unsentBy === undefined || branch.value?.source !== "illustration" ? null : (
        <p class="reason">
          <b>This message comes from the log.</b> raftfold's reducer on node {nodeName(value.unsentBy)} did not send it.
        </p>
      )}
      {value.contents.length === 0 ? null : <ul>{value.contents.map((line, i) => <li key={i}>{line}</li>)}</ul>}
      {value.vote === null ? null : <p class="reason">{value.vote}</p>}
      {value.reason === null ? null : (
        <p class="reason">
          <b>Why its role, term or leader changed:</b> {value.reason}.
        </p>
      )}
      <Lines
        title="Changed"
        lines={value.changes}
        none={isLogged.value ? "The log shows no change." : "Nothing changed."}
      />
      {isLogged.value ? null : <Lines title="Effects" lines={value.effects} none="None." />}
      {value.deliveries.length === 0 ? null : (
        <>
          <h3>Sent messages</h3>
          <ul>{value.deliveries.map((sent, i) => <li key={i}>{deliveryLine(sent)}</li>)}</ul>
        </>
      )}
    </section>
  );
}

export function StepLink({ number, children }: { number: number; children: ComponentChildren }): JSX.Element {
  return (
    <a
      href={`#step=${number}`}
      onClick={(event) => {
        event.preventDefault();
        jumpToStep(number);
      }}
    >
      {children}
    </a>
  );
}

function Lines({ title, lines, none }: { title: string; lines: readonly string[]; none: string }): JSX.Element {
  return (
    <>
      <h3>{title}</h3>
      {lines.length === 0 ? <p class="none">{none}</p> : <ul>{lines.map((line, i) => <li key={i}>{line}</li>)}</ul>}
    </>
  );
}

/** The label for each reason why a message was not received. */
const UNDELIVERED_LABELS: Readonly<Partial<Record<Fate, string>>> = {
  down: "the receiver was down",
  unknown: "outcome unknown",
};

function deliveryLine({ what, to, fate, ignored, isDropped, received }: SentMessageView): JSX.Element {
  if (isDropped) {
    return (
      <>
        {what} to {nodeName(to)}: <b class="bad">dropped in this fork</b>
      </>
    );
  }
  if (ignored !== undefined) {
    const link = <StepLink number={ignored.step}>step {ignored.step}</StepLink>;
    return (
      <>
        {what} to {nodeName(to)}: <b class="late">ignored</b> in {link}, because {whyIgnored(ignored)}
      </>
    );
  }
  const label = fate === "unknown" && branch.value?.statesLosses
    ? "still in flight"
    : UNDELIVERED_LABELS[fate] ?? "lost";
  const end = received === null ? <b class={fate === "unknown" ? "none" : "bad"}>{label}</b> : (
    <>
      {fate === "late" ? <b class="late">late,</b> : null}
      <StepLink number={received}>step {received}</StepLink>
    </>
  );
  return <>{what} to {nodeName(to)}: {end}</>;
}
