// The files of docs/guides/service.md and of the pages that continue it, as a reader would save them.
import { codeBlocksOf } from "../host/manual_programs.ts";
import { tempDirectory } from "../support/directory.ts";
import { filesIn } from "./lessons.ts";

/** Returns their directory. `server2.ts` and `server3.ts` are the later releases, and `held2.ts` and `held3.ts` a held one and its undoing.
 * `edit` patches all servers. */
export function saveServiceGuide(edit = (server: string): string => server): string {
  const guide = filesIn("docs/guides/service.md");
  const server = guide["server.ts"];
  const [counting] = codeBlocksOf("docs/reference/start-host.md", "Releases");
  const [auction3, deliver] = codeBlocksOf("docs/guides/expiry.md", "Expiry and notifications");
  const [follow] = codeBlocksOf("docs/guides/clients.md", "Watches");
  const serverOf = (version: number, afterStart: string): string =>
    server.replace("./auction.ts", `./auction${version}.ts`)
      .replace("async function* ", `${afterStart}$&`);
  const held = (code: string): string => code.replace("  stateMachine:", '  release: "manual",\n$&');
  const files = {
    ...guide,
    "auction3.ts": auction3,
    "counting.ts": counting,
    "follow.ts": follow,
    "server.ts": edit(server),
    "server2.ts": edit(serverOf(2, "")),
    "held2.ts": edit(held(serverOf(2, ""))),
    "held3.ts": edit(held(server.replace("./auction.ts", "./undo.ts"))),
    "server3.ts": edit(serverOf(3, deliver).replace("import { auction,", "$& deliverSales,")),
  };
  const directory = tempDirectory();
  for (const [name, code] of Object.entries(files)) Deno.writeTextFileSync(`${directory}/${name}`, code);
  return directory;
}
