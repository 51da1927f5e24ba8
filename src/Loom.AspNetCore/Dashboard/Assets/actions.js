// A change of the members, a setting or a job: choose, read the dry run, apply. What is applied is what was tried.
import { h, patch, note, field, select, form, table, badge } from "./dom.js";
import { call } from "./api.js";
import { cluster } from "./cluster.js";

const peerUrls = (value) =>
  field("Peer URLs", { name: "peerUrls", required: true, placeholder: "http://10.0.0.4:2380", value });

export function add() {
  const roles = [
    ["joining", "Voter, once it has the data"],
    ["standby", "Standby"],
    ["learner", "Learner"],
  ];
  open("Add a member", { kind: "add" }, [
    field("Name", { name: "name", required: true }),
    field("Datacenter", { name: "datacenter" }),
    peerUrls(),
    select("Role", "role", roles),
  ]);
}

export function change(member) {
  const votes = member.role === "voter";
  const successors = cluster.now.members.filter(({ role }) => role !== "voter").map(({ id, name }) => [id, name]);
  const kinds = [
    votes && !member.leads && ["transfer", "Make it the leader"],
    votes ? ["demote", "Demote it to a standby"] : ["promote", "Promote it to a voter"],
    votes && successors.length > 0 && ["replace", "Replace it by another member"],
    ["update", "Change its peer URLs"],
    ["remove", "Remove it"],
  ].filter(Boolean);
  const details = h("div");
  const onchange = ({ target: { value } }) =>
    patch(details, [
      value === "update" && peerUrls(member.peerUrls.join(",")),
      value === "replace" && select("Successor", "successor", successors),
    ]);
  open(`Change ${member.name}`, { id: member.id }, [select("Action", "kind", kinds, onchange), details]);
}

export function set({ name, value, allowed }) {
  const effect = (_, { before, after, effect }) => [
    note("plain", h("b", `${before || "empty"} → ${after || "empty"}. `), effect),
  ];
  const fields = [field("Value", { name: "value", value }), h("p.muted", `Use ${allowed}.`)];
  open(`Change ${name}`, { kind: "set", name }, fields, effect);
}

/** Without fields there is nothing to choose, so the dry run begins at once. */
export function steer(title, request, fields = []) {
  open(title, { kind: "steer", ...request }, fields, (_, { effect }) => effect.split("\n").map((line) => note("plain", line)));
}

/** One id for the dialog, so that a repeated Apply sends one signal. */
export function signal(title, request, awaited) {
  const signalId = crypto.getRandomValues(new Uint32Array(4)).join("-");
  steer(title, { ...request, signalId }, [
    field("Kind", { name: "signalKind", required: true, value: awaited?.kind }),
    field("Key, if the wait has one", { name: "signalKey", value: awaited?.key }),
    field("Value, as JSON", { name: "value", required: true, placeholder: '{"By":"ann"}' }),
  ]);
}

export function confirm(title, request) {
  steer(title, request, [field("Result as JSON, if the step has one", { name: "result" })]);
}

export function terminate(title, request) {
  const choices = [
    ["run", "Undo its steps"],
    ["skip", "Leave what its steps have done"],
  ];
  steer(title, request, [select("Undo", "undo", choices)]);
}

function open(title, fixed, fields, describe = plan) {
  const outcome = h("div.stack", { role: "status" });
  const risk = h("div");
  const dialog = h("dialog", { "aria-labelledby": "change" });
  const close = h("button", { type: "button", onclick: () => dialog.close() }, "Close");
  const send = (request) => call(["transfer", "set", "steer"].includes(request.kind) ? request.kind : "change", request);
  let edits = 0;

  async function tryOut(values) {
    const [request, tried] = [{ ...fixed, ...values }, ++edits];
    patch(outcome, note("plain", "Asking the cluster…"));
    const result = await send(request).catch((error) => error);
    if (tried !== edits) return;
    if (!(result instanceof Error))
      return patch(outcome, [
        h("h3", "Dry run: nothing was changed yet"),
        describe(request, result),
        h("button.primary", { type: "button", onclick: () => apply(request) }, "Apply"),
      ]);
    patch(outcome, note("bad", h("b", "The cluster would refuse this. "), result.message));
    if (result.status === 428)
      patch(risk, field("To do it anyway, give a reason. It is logged.", { name: "acceptRisk" }));
  }

  async function apply(request) {
    inputs.disabled = true;
    patch(outcome, note("plain", "Applying…"));
    close.focus();
    try {
      const { members } = await send({ ...request, apply: true });
      patch(outcome, [note("good", "Done."), request.kind === "add" && howToStart(request.name, members)]);
    } catch (error) {
      patch(
        outcome,
        note("bad", error.message, !error.status && " The change may have been applied, or may still be. Repeat it only if it is safe to apply twice."),
      );
      inputs.disabled = false;
    }
  }

  const inputs = h("fieldset.stack", fields, risk, h("button", "Dry run"));
  inputs.oninput = () => {
    edits++;
    patch(outcome, null);
  };
  dialog.append(form("form.stack", tryOut, h("div.heading", h("h2", { id: "change" }, title), close), inputs, outcome));
  dialog.onclose = () => dialog.remove();
  document.body.append(dialog);
  dialog.showModal();
  if (fields.length) inputs.querySelector("input, select").focus();
  else tryOut({});
}

function plan(request, { members, placement, later }) {
  const before = cluster.now.members;
  const roleOf = (list, id) => list.find((member) => member.id === id)?.role;
  const leads = (id) => request.kind === "transfer" && id === request.id;
  const then = ({ id }) => {
    const role = leads(id) ? "leader" : (roleOf(members, id) ?? "removed");
    return role === roleOf(before, id) ? role : badge(role === "removed" ? "bad" : "lead", role);
  };
  const columns = [
    ["Member", (member) => member.name],
    ["Datacenter", (member) => member.datacenter],
    ["Now", ({ id }) => (id === cluster.now.leader?.id ? "leader" : (roleOf(before, id) ?? "–"))],
    ["Then", then],
  ];
  const moved = request.kind === "update" && members.find(({ id }) => id === request.id);
  return [
    table("Members after the change", columns, [...before, ...members.filter(({ id }) => !roleOf(before, id))]),
    moved && note("plain", `The others would reach it at ${moved.peerUrls.join(", ")}.`),
    note("plain", h("b", "Then: "), placement),
    later && note("plain", h("b", "Once it has the data and votes: "), later),
    ["remove", "replace"].includes(request.kind) &&
      note("warn", "A removed member stops. Its data directory cannot be used again."),
  ];
}

function howToStart(name, members) {
  const quoted = (text) => `'${text.replaceAll("'", "'\\''")}'`;
  const entry = ({ name, datacenter, role }, url) =>
    `${name}${datacenter && "@" + datacenter}${role === "standby" ? "/standby" : ""}=${url}`;
  const list = members
    .filter((member) => member.name)
    .flatMap((member) => member.peerUrls.map((url) => entry(member, url)))
    .join(",");
  const tls = list.includes("=https:") ? " --peer-cert-file FILE --peer-key-file FILE --peer-trusted-ca-file FILE" : "";
  const command = `loom serve --name ${quoted(name)} --data-dir DIR --listen-client-urls URL --initial-cluster-state existing --initial-cluster ${quoted(list)}${tls}`;
  return [h("p", "Now start the member with an empty data directory:"), h("pre", h("span", command))];
}
