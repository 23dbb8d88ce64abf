// The terms of a score: a colour, a letter and a meaning for each, and the bar that they make.

import {element, keep, say} from "./dom.js";

const meanings = {
  ejected: "ejected, tried again by one call, or its link does not answer",
  cost: "how long a success is expected to take",
  load: "how full it is",
  zone: "how far away it is",
  affinity: "the key belongs to another replica",
  suspected: "its node is suspected, degraded or lagging",
};
const known = Object.keys(meanings);
const colours = 8; // .term-0 to .term-7 in page.css

/// A policy of one's own may have others.
const colourOf = name => {
  const at = known.indexOf(name);
  return at >= 0
    ? at
    : known.length + ([...name].reduce((sum, letter) => sum + letter.charCodeAt(0), 0) % (colours - known.length));
};
export const partOf = term => term.value * term.weight;
const swatch = name => element("span", {class: `swatch term-${colourOf(name)}`, "aria-hidden": "true", text: name[0]});

export function showLegend(list, terms) {
  keep(
    list,
    terms,
    term => term.name,
    ({name}) => {
      const weight = element("span", {class: "hint"});
      const node = element("li", {}, swatch(name), element("strong", {text: name}), " ", weight);
      return {node, show: term => say(weight, `${meanings[name] ? `${meanings[name]}, ` : ""}× ${term.weight}`)};
    },
  );
}

/// "cost 0.49 × 1 + load 0.74 × 0.1875": those that count.
export const sumText = terms =>
  terms
    .filter(term => partOf(term) > 0)
    .map(term => `${term.name} ${term.value.toFixed(2)} × ${term.weight}`)
    .join(" + ") || "nothing against it";

/// The terms side by side, `scale` being the whole width; what is beyond it is cut, and the number tells.
export function bar() {
  const node = element("div", {class: "bar", "aria-hidden": "true"});
  const show = (terms, scale) => {
    keep(
      node,
      terms.filter(term => partOf(term) > 0),
      term => term.name,
      ({name}) => {
        const part = element("span", {class: `term-${colourOf(name)}`, text: name[0]});
        return {
          node: part,
          show: term => {
            const width = `${((100 * partOf(term)) / scale).toFixed(1)}%`;
            if (part.style.width !== width) part.style.width = width;
          },
        };
      },
    );
    node.classList.toggle("cut", terms.reduce((sum, term) => sum + partOf(term), 0) > scale * 1.001);
  };
  return {node, show};
}
