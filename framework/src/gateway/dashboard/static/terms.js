// Renders the terms of a load-balancing score as a legend, a formula and a stacked bar.

import {element, renderList, setText} from "./dom.js";

const termDescriptions = {
  ejected: "ejected, on a trial call, or unresponsive",
  cost: "expected time per successful call",
  load: "utilization",
  zone: "distance from the caller",
  affinity: "not the owner of the affinity key",
  suspected: "node is suspected, degraded or lagging",
};
const builtInTerms = Object.keys(termDescriptions);
const colorCount = 8; // The classes .term-0 to .term-7 in page.css.

/// Built-in terms have fixed colors. The terms of custom policies are hashed to the remaining colors.
const colorOf = name => {
  const index = builtInTerms.indexOf(name);
  if (index >= 0) return index;
  const hash = [...name].reduce((sum, letter) => sum + letter.charCodeAt(0), 0);
  return builtInTerms.length + (hash % (colorCount - builtInTerms.length));
};
export const weightedValue = term => term.value * term.weight;
const swatch = name => element("span", {class: `swatch term-${colorOf(name)}`, "aria-hidden": "true", text: name[0]});

export function renderLegend(list, terms) {
  renderList(
    list,
    terms,
    term => term.name,
    ({name}) => {
      const hint = element("span", {class: "hint"});
      const node = element("li", {}, swatch(name), element("strong", {text: name}), " ", hint);
      const description = termDescriptions[name] ? `${termDescriptions[name]}; ` : "";
      return {node, update: term => setText(hint, `${description}weight ${term.weight}`)};
    },
  );
}

/// Formats the nonzero terms as a sum, such as "cost 0.49 × 1 + load 0.74 × 0.1875".
export const formatTerms = terms =>
  terms
    .filter(term => weightedValue(term) > 0)
    .map(term => `${term.name} ${term.value.toFixed(2)} × ${term.weight}`)
    .join(" + ") || "no penalties";

/// Creates a stacked bar of the terms. A score of `scale` fills the whole width, and higher scores are clipped.
export function createScoreBar() {
  const node = element("div", {class: "bar", "aria-hidden": "true"});
  const update = (terms, scale) => {
    renderList(
      node,
      terms.filter(term => weightedValue(term) > 0),
      term => term.name,
      ({name}) => {
        const segment = element("span", {class: `term-${colorOf(name)}`, text: name[0]});
        return {
          node: segment,
          update: term => {
            const width = `${((100 * weightedValue(term)) / scale).toFixed(1)}%`;
            if (segment.style.width !== width) segment.style.width = width;
          },
        };
      },
    );
    node.classList.toggle("clipped", terms.reduce((sum, term) => sum + weightedValue(term), 0) > scale * 1.001);
  };
  return {node, update};
}
