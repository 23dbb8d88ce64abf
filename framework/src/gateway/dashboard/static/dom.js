// Elements of the page: made once, and changed only where something differs. All data comes in as text.

/// Attributes; `class` and `text` among them.
export function element(tag, {text, ...attributes} = {}, ...children) {
  const made = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  if (text !== undefined) made.textContent = text;
  made.append(...children);
  return made;
}

export const byId = id => document.getElementById(id);

export function say(node, text) {
  if (node.textContent === text) return;
  node.textContent = text;
  delete node.dataset.kind; // see mark()
}

/// Says it, or hides the element when there is nothing to say.
export function sayOrHide(node, text) {
  say(node, text);
  node.hidden = !text;
}

const kept = new WeakMap();

/// Makes the children of `parent` those of `items`, in their order. `make(item)` is {node, show(item)}; who has been
/// there before keeps its node, with its focus.
export function keep(parent, items, keyOf, make) {
  const had = kept.get(parent) ?? new Map();
  const has = new Map();
  for (const item of items) {
    const key = keyOf(item);
    if (has.has(key)) continue;
    const one = had.get(key) ?? make(item);
    had.delete(key);
    has.set(key, one);
    one.show(item);
  }
  for (const one of had.values()) one.node.remove();
  const focused = document.activeElement;
  const nodes = new Set([...has.values()].map(one => one.node));
  let next = parent.firstElementChild;
  while (next && !nodes.has(next)) next = next.nextElementSibling; // a table's head
  for (const node of nodes) {
    if (node === next) next = node.nextElementSibling;
    else parent.insertBefore(node, next);
  }
  if (focused !== document.activeElement && parent.contains(focused)) focused.focus({preventScroll: true});
  kept.set(parent, has);
}

/// A table's row for keep(): the first cell names it; `show(item)` says the cells' texts, or fills them itself.
export function row(columns, show) {
  const cells = columns.map(([kind, look]) =>
    element(kind, {...(kind === "th" && {scope: "row"}), ...(look && {class: look})}),
  );
  return {node: element("tr", {}, ...cells), show: item => show(item, cells)};
}

/// The options of a <select>, [[value, text]]; what is selected stays selected.
export function options(select, all) {
  keep(
    select,
    all,
    ([value]) => value,
    ([value]) => {
      const node = element("option", {value});
      return {node, show: ([, text]) => say(node, text)};
    },
  );
}

/// Long lists begin with `step` items; the button shows as many more.
export function beginning(button, step, redraw) {
  let most = step;
  button.addEventListener("click", () => {
    most += step;
    redraw();
  });
  return all => {
    sayOrHide(button, all.length > most ? `Show more (${all.length - most})` : "");
    return all.slice(0, most);
  };
}

/// What something is, told by a sign, a word and a colour. `kind`: good, warn, bad or faint.
const signs = {good: "●", warn: "▲", bad: "✕", faint: "○"};
export function mark(node, kind, text) {
  if (node.dataset.kind === kind && node.dataset.text === text) return;
  Object.assign(node.dataset, {kind, text});
  node.replaceChildren(element("span", {class: `mark ${kind}`, "aria-hidden": "true", text: signs[kind]}), ` ${text}`);
}
