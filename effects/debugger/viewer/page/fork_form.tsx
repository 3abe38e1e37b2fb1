// The form that forks the timeline by dropping the selected message or inserting one.
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { forkHere } from "./forks.ts";
import { branch, branchIndex, nodeName, selected, selectedDetails } from "./store.ts";

const SUGGESTIONS: readonly (readonly [name: string, json: string])[] = [
  ["Campaign", `{"type":"Campaign"}`],
  ["CheckQuorum", `{"type":"CheckQuorum"}`],
  ["Beat", `{"type":"Beat"}`],
  ["Propose", `{"type":"Propose","ticket":999999,"entries":[{"type":"normal","data":"aGVsbG8="}]}`],
  ["ForgetLeader", `{"type":"ForgetLeader"}`],
];
/** The option for entering a message as JSON. */
const CUSTOM_MESSAGE = "another message …";

/** The second click of a double click would fork the new fork. */
function isRepeatedClick({ detail }: MouseEvent): boolean {
  return detail > 1;
}

export function ForkForm(): JSX.Element {
  const [wanted, setWanted] = useState(1);
  const [json, setJson] = useState(SUGGESTIONS[0][1]);
  const [isOther, setOther] = useState(false);
  const at = selected.value;
  // A node that is down receives nothing.
  const up = (selectedDetails.value?.nodes ?? []).filter(({ running }) => running).map(({ id }) => id);
  const node = up.includes(wanted) ? wanted : up[0] ?? wanted;
  const drop = (event: MouseEvent): void => {
    if (!isRepeatedClick(event)) void forkHere(null);
  };
  const insert = (event: SubmitEvent): void => {
    event.preventDefault();
    void forkHere({ node, json });
  };
  return (
    <details class="fork" id="fork">
      <summary>Fork from here</summary>
      <p>
        Branch “{branch.value?.name ?? ""}”, step{" "}
        {at}. The reducer runs in this page: what follows is what the nodes would have done.
      </p>
      <button type="button" onClick={drop} disabled={at === 0}>
        Drop this message ({selectedDetails.value?.input ?? ""})
      </button>
      <form onSubmit={insert}>
        <label>
          After this step, send node{" "}
          <select value={node} onChange={(event) => setWanted(Number(event.currentTarget.value))}>
            {up.map((id) => <option key={id} value={id}>{nodeName(id)}</option>)}
          </select>
        </label>
        <label>
          the message{" "}
          <select
            aria-label="Message"
            onChange={({ currentTarget: { value } }) => {
              setOther(value === CUSTOM_MESSAGE);
              if (value !== CUSTOM_MESSAGE) setJson(value);
            }}
          >
            {SUGGESTIONS.map(([name, value]) => <option key={name} value={value}>{name}</option>)}
            <option value={CUSTOM_MESSAGE}>{CUSTOM_MESSAGE}</option>
          </select>
        </label>
        {isOther
          ? (
            <textarea
              aria-label="The message as JSON"
              rows={2}
              value={json}
              onInput={(event) => setJson(event.currentTarget.value)}
            />
          )
          : null}
        <button type="submit" onClick={(event) => isRepeatedClick(event) && event.preventDefault()}>Insert</button>
      </form>
      {branchIndex.value === 0 ? null : <p>This timeline is already a fork. You can fork it again.</p>}
    </details>
  );
}
