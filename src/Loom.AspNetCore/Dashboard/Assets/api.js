// Calls of the member. The token is in a header and never in a cookie, so no other site's request carries it.

const SILENCE = 8000;

export const session = {
  get user() {
    return sessionStorage.getItem("loom.user");
  },
  begin(user, token) {
    sessionStorage.setItem("loom.user", user);
    sessionStorage.setItem("loom.token", token);
  },
  end() {
    sessionStorage.removeItem("loom.user");
    sessionStorage.removeItem("loom.token");
  },
};

/** A failure has the member's sentence, the HTTP status and the store's error code. Status 0: there was no response. */
async function post(name, body, signal) {
  const token = sessionStorage.getItem("loom.token");
  const response = await fetch(new URL(`api/${name}`, import.meta.url), {
    method: "POST",
    headers: { "x-loom-page": "1", ...(token && { token }) },
    body: JSON.stringify(body),
    signal,
  }).catch(() => null);
  if (response?.ok) return response;
  const text = response
    ? (await response.text()).trim() || `Status ${response.status}.`
    : "The member does not respond.";
  throw Object.assign(new Error(text), { status: response?.status ?? 0, code: response?.headers.get("loom-code") });
}

export async function call(name, body = {}) {
  return (await post(name, body, AbortSignal.timeout(70_000))).json();
}

/** Reads the server-sent events until the stream ends or falls silent. EventSource cannot send a header. */
export async function listen(onFrame, controller) {
  let watchdog = setTimeout(() => controller.abort(), SILENCE);
  try {
    const response = await post("stream", {}, controller.signal);
    const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
    for (let rest = "", read; !(read = await reader.read()).done;) {
      clearTimeout(watchdog);
      watchdog = setTimeout(() => controller.abort(), SILENCE);
      const events = (rest + read.value).split("\n\n");
      rest = events.pop();
      for (const event of events) onFrame(JSON.parse(event.slice("data: ".length)));
    }
  } finally {
    clearTimeout(watchdog);
    controller.abort();
  }
}
