// Opens a URL in the default browser.

/** Whether a graphical display is available. */
export function hasDisplay(): boolean {
  if (Deno.build.os === "darwin" || Deno.build.os === "windows") return true;
  return ["DISPLAY", "WAYLAND_DISPLAY"].some((name) => (Deno.env.get(name) ?? "") !== "");
}

/** Opens `url`, and returns whether that succeeded. */
export async function openBrowser(url: string): Promise<boolean> {
  const [program, ...args] = browserCommand(url);
  try {
    const { success } = await new Deno.Command(program, { args, stdin: "null", stdout: "null", stderr: "null" })
      .output();
    return success;
  } catch {
    return false;
  }
}

function browserCommand(url: string): readonly string[] {
  switch (Deno.build.os) {
    case "darwin":
      return ["open", url];
    case "windows":
      return ["cmd", "/c", "start", "", url];
    default:
      return ["xdg-open", url];
  }
}
