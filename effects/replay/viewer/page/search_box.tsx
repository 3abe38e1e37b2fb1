// The search form.
import type { JSX } from "preact";
import { Icon } from "./icon.tsx";
import { find } from "./requests.ts";

export function SearchBox(): JSX.Element {
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = event.currentTarget;
    if (!(form instanceof HTMLFormElement)) return;
    const backwards = event.submitter?.getAttribute("value") === "back";
    void find(String(new FormData(form).get("query") ?? ""), backwards);
  };
  return (
    <form class="search" role="search" onSubmit={submit}>
      <input
        id="search"
        name="query"
        type="search"
        placeholder="key a, 00:46:16, term 3"
        aria-label="Search: key, time of day, term, index, node, ticket, step, message, election, commit, lost, late"
        onKeyDown={(event) => {
          if (event.key === "Escape") event.currentTarget.blur();
        }}
      />
      <button type="submit" value="on" aria-label="Search forwards" title="Search forwards">
        <Icon name="down" />
      </button>
      <button type="submit" value="back" aria-label="Search backwards" title="Search backwards">
        <Icon name="up" />
      </button>
    </form>
  );
}
