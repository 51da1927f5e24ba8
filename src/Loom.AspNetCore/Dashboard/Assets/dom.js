// Builds elements. Text only ever becomes text nodes, so markup in a key or a value stays text.

const SVG = new Set(["svg", "g", "path", "line", "rect", "circle", "text"]);
const HANDLERS = ["onclick", "onsubmit", "onchange"];

/** h("p.muted", {attribute: value}, ...children). The attributes may be left out; null and false are skipped. */
export function h(name, ...children) {
  const [tag, ...classes] = name.split(".");
  const element = SVG.has(tag)
    ? document.createElementNS("http://www.w3.org/2000/svg", tag)
    : document.createElement(tag);
  if (classes.length) element.setAttribute("class", classes.join(" "));
  const attributes = children[0]?.constructor === Object ? children.shift() : {};
  for (const [key, value] of Object.entries(attributes)) {
    if (HANDLERS.includes(key)) element[key] = value;
    else if (value != null && value !== false) element.setAttribute(key, value === true ? "" : value);
  }
  for (const child of nodes(children)) element.append(child);
  return element;
}

function nodes(children) {
  return [children]
    .flat(Infinity)
    .filter((child) => child != null && child !== false)
    .map((child) => (child instanceof Node ? child : new Text(child)));
}

/** Changes only what differs. Focus, selected text and a screen reader's place survive each second's update. */
export function patch(parent, children) {
  const wanted = nodes(children);
  const present = [...parent.childNodes];
  wanted.forEach((next, i) => {
    const old = present[i];
    if (!old) parent.append(next);
    else if (old.nodeName !== next.nodeName) old.replaceWith(next);
    else if (old instanceof Element) patchElement(old, next);
    else if (old.data !== next.data) old.data = next.data;
  });
  for (const old of present.slice(wanted.length)) old.remove();
}

function patchElement(old, next) {
  for (const name of old.getAttributeNames()) if (!next.hasAttribute(name)) old.removeAttribute(name);
  for (const { name, value } of next.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  // After a click the attribute no longer decides, and the row of a box may have moved.
  if (old.type === "checkbox") old.checked = next.checked;
  for (const handler of HANDLERS) old[handler] = next[handler];
  patch(old, [...next.childNodes]);
}

/** The address of a view. */
export function route(view, parameters = {}) {
  const query = new URLSearchParams(Object.entries(parameters).filter(([, value]) => value));
  return `#/${view}${query.size ? "?" + query : ""}`;
}

/** Columns are [heading, cell of a row, class]. A narrow window scrolls the table, also by keyboard. */
export function table(label, columns, rows, empty) {
  if (!rows.length) return h("p.empty", empty);
  const cell = (tag, kind) => (kind ? `${tag}.${kind}` : tag);
  return h(
    "div.scroll",
    { role: "group", "aria-label": label, tabindex: 0 },
    h(
      "table",
      h(
        "thead",
        h(
          "tr",
          columns.map(([heading, , kind]) => h(cell("th", kind), { scope: "col" }, heading)),
        ),
      ),
      h(
        "tbody",
        rows.map((row) =>
          h(
            "tr",
            columns.map(([, of, kind]) => h(cell("td", kind), of(row))),
          ),
        ),
      ),
    ),
  );
}

export const card = (title, ...children) => h("section.card", title && h("h2", title), children);
export const badge = (tone, text) => h(`span.badge.${tone}`, text);
export const note = (tone, ...text) => h(`div.note.${tone}`, text);
export const heading = (title, text, ...tools) =>
  h("div.heading", h("div", h("h1", title), text && h("p.muted", text)), tools);
export const field = (label, attributes) =>
  h("label", label, h("input", { autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes }));

/** Options are [value, text, whether it is selected]. */
export const select = (label, name, options, onchange) =>
  h(
    "label",
    label,
    h(
      "select",
      { name, onchange },
      options.map(([value, text, selected]) => h("option", { value, selected }, text)),
    ),
  );

/** A form that stays on the page, and hands its fields to a function. */
export function form(name, submit, ...children) {
  const onsubmit = (event) => {
    event.preventDefault();
    submit(Object.fromEntries(new FormData(event.target)));
  };
  return h(name, { onsubmit }, children);
}
