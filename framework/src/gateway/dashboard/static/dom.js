// DOM helpers. Elements are created once and updated only if their content changes. Data is always inserted as text,
// never as HTML.

/// Creates an element. `text` sets its text content, and all other properties become attributes.
export function element(tag, {text, ...attributes} = {}, ...children) {
  const node = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) node.setAttribute(name, value);
  if (text !== undefined) node.textContent = text;
  node.append(...children);
  return node;
}

export const byId = id => document.getElementById(id);

export function setText(node, text) {
  if (node.textContent === text) return;
  node.textContent = text;
  delete node.dataset.kind; // Invalidate the state that `setStatus` cached.
}

/// Sets the element's text, and hides the element if the text is empty.
export function setTextOrHide(node, text) {
  setText(node, text);
  node.hidden = !text;
}

const componentsByParent = new WeakMap();

/// Keyed list reconciliation: updates the children of `parent` to match `items`, in order. `create(item)` returns a
/// component {node, update(item)}. An item whose key was already present keeps its node, and therefore the focus.
export function renderList(parent, items, keyOf, create) {
  const previous = componentsByParent.get(parent) ?? new Map();
  const current = new Map();
  for (const item of items) {
    const key = keyOf(item);
    if (current.has(key)) continue;
    const component = previous.get(key) ?? create(item);
    previous.delete(key);
    current.set(key, component);
    component.update(item);
  }
  for (const component of previous.values()) component.node.remove();
  const focused = document.activeElement;
  const nodes = new Set([...current.values()].map(component => component.node));
  let next = parent.firstElementChild;
  while (next && !nodes.has(next)) next = next.nextElementSibling; // Skip static children, such as a table header.
  for (const node of nodes) {
    if (node === next) next = node.nextElementSibling;
    else parent.insertBefore(node, next);
  }
  if (focused !== document.activeElement && parent.contains(focused)) focused.focus({preventScroll: true});
  componentsByParent.set(parent, current);
}

/// Creates a table row component for `renderList`. `columns` is a list of [tag, className] pairs, and
/// `update(item, cells)` fills the cells.
export function tableRow(columns, update) {
  const cells = columns.map(([tag, className]) =>
    element(tag, {...(tag === "th" && {scope: "row"}), ...(className && {class: className})}),
  );
  return {node: element("tr", {}, ...cells), update: item => update(item, cells)};
}

/// Sets the options of a <select> from [value, text] pairs, and preserves the selection.
export function setOptions(select, options) {
  renderList(
    select,
    options,
    ([value]) => value,
    ([value]) => {
      const node = element("option", {value});
      return {node, update: ([, text]) => setText(node, text)};
    },
  );
}

/// Returns a function that truncates a list to its visible part. That part starts at `pageSize` items, and each click
/// on `button` adds another page and calls `render`.
export function paginate(button, pageSize, render) {
  let limit = pageSize;
  button.addEventListener("click", () => {
    limit += pageSize;
    render();
  });
  return items => {
    setTextOrHide(button, items.length > limit ? `Show more (${items.length - limit})` : "");
    return items.slice(0, limit);
  };
}

const statusIcons = {good: "●", warn: "▲", bad: "✕", faint: "○"};

/// Shows a status as a colored icon followed by text. `kind` is "good", "warn", "bad" or "faint".
export function setStatus(node, kind, text) {
  if (node.dataset.kind === kind && node.dataset.text === text) return;
  Object.assign(node.dataset, {kind, text});
  const icon = element("span", {class: `status-icon ${kind}`, "aria-hidden": "true", text: statusIcons[kind]});
  node.replaceChildren(icon, ` ${text}`);
}
