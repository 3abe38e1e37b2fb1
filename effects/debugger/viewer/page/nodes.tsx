// The table of node states, with the selected step's changes highlighted.
import type { JSX } from "preact";
import type { NodeView } from "../node_view.ts";
import { displayedRole, RoleIcon, roleName } from "./role_icon.tsx";
import { isLogged, nodeName, selectedDetails } from "./store.ts";

const COLUMNS = ["role", "term", "vote", "lead", "commit", "applied", "stable", "last"] as const;
const HELP: Readonly<Record<typeof COLUMNS[number], string>> = {
  role: "current role",
  term: "its term",
  vote: "vote in the current term",
  lead: "known leader",
  commit: "commit index",
  applied: "last applied index",
  stable: "last durable index",
  last: "index and term of its last entry",
};

/** No message shows what a node has applied or persisted. */
function shownColumns(): readonly typeof COLUMNS[number][] {
  return COLUMNS.filter((name) => !isLogged.value || (name !== "applied" && name !== "stable"));
}

export function Nodes(): JSX.Element | null {
  const { value } = selectedDetails;
  if (value === null) return null;
  const configurations = new Set(value.nodes.map(({ configuration }) => configuration));
  const alike = configurations.size === 1;
  const special = value.nodes.filter(({ configuration, progress, running, votes }) =>
    running && ((!alike && configuration !== "") || progress.length > 0 || votes.length > 0)
  );
  return (
    <section class="nodes" aria-labelledby="nodes">
      <h2 id="nodes">Nodes</h2>
      <div class="scroll" tabIndex={0} role="region" aria-label="State of the nodes">
        <table class="states">
          <thead>
            <tr>
              <th scope="col">node</th>
              {shownColumns().map((name) => <th key={name} scope="col" title={HELP[name]}>{name}</th>)}
            </tr>
          </thead>
          <tbody>
            {value.nodes.map((node) => <Row key={node.id} node={node} isActing={node.id === value.node} />)}
          </tbody>
        </table>
      </div>
      {alike && !configurations.has("") ? <p class="configuration">Configuration: {[...configurations][0]}.</p> : null}
      <div class="cards">
        {special.map((node) => <Card key={node.id} node={node} withConfiguration={!alike} />)}
      </div>
    </section>
  );
}

function Row({ node, isActing }: { node: NodeView; isActing: boolean }): JSX.Element {
  const kinds = [isActing ? "acting" : "", node.running ? "" : "down"];
  return (
    <tr class={kinds.join(" ").trim()}>
      <th scope="row">{nodeName(node.id)}</th>
      {shownColumns().map((name) => (
        <td key={name} class={node.changed.includes(name === "last" ? "log" : name) ? "changed" : ""}>
          {valueOf(node, name)}
        </td>
      ))}
    </tr>
  );
}

function valueOf(node: NodeView, name: typeof COLUMNS[number]): JSX.Element | string {
  switch (name) {
    case "role": {
      const role = displayedRole(node);
      return (
        <>
          <RoleIcon role={role} /> <span class="role">{roleName(role)}</span>
        </>
      );
    }
    case "vote":
    case "lead":
      return node[name] === null ? "–" : nodeName(node[name]);
    case "last":
      return `${node.last.index}/${node.last.term}`;
    default:
      return String(node[name]);
  }
}

function Card({ node, withConfiguration }: { node: NodeView; withConfiguration: boolean }): JSX.Element {
  return (
    <div class="card">
      <h3>
        <RoleIcon role={displayedRole(node)} /> Node {nodeName(node.id)}
      </h3>
      {withConfiguration && node.configuration !== ""
        ? <p class={node.changed.includes("configuration") ? "changed" : ""}>{node.configuration}</p>
        : null}
      {node.votes.length === 0
        ? null
        : <p>Votes: {node.votes.map(({ from, granted }) => `${from} ${granted ? "yes" : "no"}`).join(", ")}</p>}
      {node.progress.length === 0 ? null : <ProgressTable node={node} />}
    </div>
  );
}

function ProgressTable({ node: { id, progress } }: { node: NodeView }): JSX.Element {
  return (
    <table aria-label={`What leader ${id} knows of each member`}>
      <thead>
        <tr>
          <th scope="col">member</th>
          <th scope="col" title="its last entry that is known to match">match</th>
          <th scope="col" title="the index of the next entry to send to it">next</th>
          <th scope="col" title="replication mode">state</th>
        </tr>
      </thead>
      <tbody>
        {progress.map(({ id, match, next, state }) => (
          <tr key={id}>
            <th scope="row">{id}</th>
            <td>{match}</td>
            <td>{next}</td>
            <td>{state}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}
