// DOM helpers. Elements are created once and updated only if their content changes. Data is always inserted as text,
// never as HTML.

/// Creates an element. `text` sets its text content, and all other properties become attributes.
export const element = (tag, ...content) => initialize(document.createElement(tag), ...content);
export const svgElement = (tag, ...content) =>
  initialize(document.createElementNS("http://www.w3.org/2000/svg", tag), ...content);

function initialize(node, {text, ...attributes} = {}, ...children) {
  setAttributes(node, attributes);
  if (text !== undefined) node.textContent = text;
  node.append(...children);
  return node;
}

export function setAttributes(node, attributes) {
  for (const [name, value] of Object.entries(attributes))
    if (node.getAttribute(name) !== String(value)) node.setAttribute(name, value);
}

/// Returns the URL of a view, such as "#service/shop.Cart". A link can therefore never leave the page.
export const linkTo = (...segments) => `#${segments.map(encodeURIComponent).join("/")}`;

/// Makes main.js update the current view now, including the data that is not polled.
export const requestUpdate = () => document.dispatchEvent(new Event("update-requested"));

export const byId = id => document.getElementById(id);

export function setText(node, text) {
  if (node.textContent !== text) node.textContent = text;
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

const statusIcons = {good: "●", warn: "▲", bad: "✕", faint: "○", action: "◆"};

/// Creates one part of some content; see `setContent`.
function createPart(part) {
  if (typeof part !== "object") return String(part);
  const {text = "", status, route, action, label, className} = part;
  const attributes = {text, ...(label && {"aria-label": label}), ...(className && {class: className})};
  const node = action
    ? element("button", {type: "button", ...attributes})
    : route
      ? element("a", {href: linkTo(...route), ...attributes})
      : element("span", attributes);
  if (action) node.addEventListener("click", action);
  if (!status) return node;
  const icon = element("span", {class: `status-icon ${status}`, "aria-hidden": "true", text: statusIcons[status]});
  return element("span", {class: "status"}, icon, node);
}

const contentByNode = new WeakMap();

/// Replaces the children of `node`, unless `content` is unchanged. Content is a part or a list of parts, in which
/// `undefined`, `null` and `false` are skipped. A part is a string, a number, or an object with these properties:
///
///   text        the text
///   status      adds a colored icon: "good", "warn", "bad", "faint" or "action"
///   route       makes the text a link; holds the arguments for `linkTo`
///   action      makes the text a button that calls this function
///   label       the accessible name, if the text alone is ambiguous
///   className   a CSS class
export function setContent(node, content) {
  const parts = [content].flat(Infinity).filter(part => part !== undefined && part !== null && part !== false);
  const description = JSON.stringify(parts);
  if (contentByNode.get(node) === description) return;
  contentByNode.set(node, description);
  node.replaceChildren(...parts.map(createPart));
}

/// Returns content that has `separator` between the parts.
export const joinParts = (parts, separator = ", ") => parts.flatMap((part, i) => (i ? [separator, part] : [part]));

/// Fills a <dl> from [term, content] pairs. A pair without content is left out.
export function setFacts(list, facts) {
  renderList(
    list,
    facts.filter(([, content]) => content),
    ([term]) => term,
    ([term]) => {
      const definition = element("dd");
      const node = element("div", {}, element("dt", {text: term}), definition);
      return {node, update: ([, content]) => setContent(definition, content)};
    },
  );
}

/// Appends a "Show more" button to `container`, and returns a function that shows a list of items through `render`.
/// `render` receives the first `pageSize` items, and each click on the button adds as many.
export function paginate(container, pageSize, render) {
  const button = element("button", {type: "button", class: "more", hidden: ""});
  container.append(button);
  let allItems = [];
  let limit = pageSize;
  const show = items => {
    allItems = items;
    setTextOrHide(button, items.length > limit ? `Show more (${items.length - limit})` : "");
    render(items.slice(0, limit));
  };
  button.addEventListener("click", () => {
    limit += Math.max(pageSize, 20);
    show(allItems);
  });
  return show;
}
