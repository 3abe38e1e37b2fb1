// Opens recordings in the Replay tab. `first_view.ts` selects the initial step, and `worker_events.ts` handles later updates.
//
// The recordings come from the server of `raftfold view`, or from local files that the user drops on the page. Each source
// gets a worker of its own (`client.ts`). A large recording first arrives as a preview, and a live one keeps growing.
import { batch } from "@preact/signals";
import type { WorkerResponse } from "../protocol.ts";
import { fileInFragment, namesStep, withFile } from "./url_fragment.ts";
import { client, Connection } from "./client.ts";
import { identityOf } from "./file_identity.ts";
import { keepInHistory } from "./playground/store.ts";
import { fragmentOf, setFragment } from "./history.ts";
import {
  branches,
  errorMessage,
  following,
  isLoaded,
  live,
  loadingFile,
  openedFile,
  progress,
  status,
  type Tab,
  tab,
  waitReason,
  wantedFile,
} from "./store.ts";
import { onEvent } from "./worker_events.ts";
import { followLink, setOnlyBranch, showFirstBranch } from "./first_view.ts";

/** Whether the server's recordings are open or being opened. */
let hasAskedServer = false;
/** The worker that is reading local files. The page keeps what it shows until those turn out to be readable. */
let pendingConnection: Connection | null = null;

/** Shows what the URL names. It opens the server's recordings, unless the URL refers to local files. */
export async function openUrl(): Promise<void> {
  const file = fileInFragment(location.hash);
  const isAlreadyOpen = file === null ? hasAskedServer : file === openedFile.value;
  if (isAlreadyOpen) return await followLink();
  const isFirst = openedFile.value === null && wantedFile.value === null && !hasAskedServer;
  reset(null);
  wantedFile.value = file;
  setFragment("replay", location.hash || "#");
  hasAskedServer = file === null;
  const connection = file === null && location.protocol !== "file:" ? new Connection() : null;
  client.use(connection);
  if (connection !== null) connection.onEvent = onEvent;
  // A preview may lack the linked step, or number it differently.
  const answer = await connection?.ask({ type: "open", files: [], whole: namesStep(location.hash) });
  if (answer?.type === "opened") return showOpened(answer);
  if (answer?.type === "cancelled") return;
  status.value = "";
  // A static host has no recordings, so its page begins with the playground.
  const opensPlayground = isFirst && file === null && !hasChosenTab;
  if (answer?.type === "failed") errorMessage.value = answer.message;
  else if (opensPlayground) tab.value = "playground";
}

/** Whether the user has switched tabs, after which the page no longer chooses one. */
let hasChosenTab = false;

/** Switches between the playground and the replay. The browser's history keeps the other one. */
export function showTab(next: Tab): void {
  if (tab.value === next) return;
  hasChosenTab = true;
  keepInHistory();
  tab.value = next;
  if (next === "playground") return;
  setFragment("replay", fragmentOf("replay") || "#");
  if (branches.value.length === 0) void openUrl();
}

export async function openFiles(files: readonly File[]): Promise<void> {
  pendingConnection?.close();
  const connection = new Connection();
  pendingConnection = connection;
  loadingFile.value = files.map(({ name }) => name).join(", ");
  const [identity, answer] = await Promise.all([
    identityOf(files),
    connection.ask({ type: "open", files, whole: true }),
  ]);
  if (pendingConnection !== connection) return;
  pendingConnection = null;
  loadingFile.value = null;
  if (answer.type !== "opened") {
    connection.close();
    if (answer.type === "failed") errorMessage.value = answer.message;
    return;
  }
  // The same files may be opened again after a reload, and then keep their step.
  if (identity !== wantedFile.value || tab.value !== "replay") {
    keepInHistory();
    tab.value = "replay";
    setFragment("replay", withFile("#", identity));
  }
  client.use(connection);
  connection.onEvent = onEvent;
  hasAskedServer = false;
  reset(identity);
  await showOpened(answer);
}

async function showOpened(answer: Extract<WorkerResponse, { readonly type: "opened" }>): Promise<void> {
  live.value = answer.live;
  isLoaded.value = answer.complete;
  if (answer.complete) progress.value = 1;
  await showFirstBranch(answer.branch);
}

/** Shows another Go test of the open log. The browser's history keeps the current one, with its forks. */
export async function openTest(test: number): Promise<void> {
  const answer = await client.ask({ type: "test", test });
  if (answer.type === "failed") errorMessage.value = answer.message;
  if (answer.type !== "opened") return;
  keepInHistory();
  reset(openedFile.value);
  setFragment("replay", withFile("#", openedFile.value));
  progress.value = 1;
  await showFirstBranch(answer.branch);
}

/** Clears everything that belongs to the previous recording. */
function reset(file: string | null): void {
  batch(() => {
    tab.value = "replay";
    openedFile.value = file;
    wantedFile.value = null;
    setOnlyBranch(null);
    progress.value = 0;
    following.value = false;
    errorMessage.value = "";
    waitReason.value = "";
    status.value = "Opening the recordings …";
  });
}
