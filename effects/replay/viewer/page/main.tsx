// The page's entry point: routing by URL fragment, and dropped files.
import { effect } from "@preact/signals";
import { render } from "preact";
import { PRESETS } from "../playground/presets.ts";
import { App } from "./app.tsx";
import { goToFragment, syncUrl } from "./links.ts";
import { loadSelected } from "./load_details.ts";
import { open } from "./open.ts";
import { load, preset } from "./playground/store.ts";
import { tab, themeVersion } from "./store.ts";

load(PRESETS[0]);
route();
const root = document.getElementById("app");
if (root !== null) render(<App />, root);

matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => themeVersion.value++);
addEventListener("hashchange", route);
addEventListener("dragover", (event) => event.preventDefault());
addEventListener("drop", (event) => {
  const files = [...event.dataTransfer?.files ?? []];
  if (files.length === 0) return;
  event.preventDefault();
  void open(files);
});
effect(() => void loadSelected());
effect(syncUrl);
effect(() => {
  if (tab.value === "playground") history.replaceState(null, "", `#playground=${preset.value.id}`);
});
void open();

function route(): void {
  const id = new URLSearchParams(location.hash.slice(1)).get("playground");
  if (id === null) void goToFragment();
  else load(PRESETS.find((preset) => preset.id === id) ?? PRESETS[0]);
  tab.value = id === null ? "replay" : "playground";
}
