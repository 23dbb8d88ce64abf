// Draws the service graph as SVG.

import {element, linkTo, renderList, setAttributes, setContent, setText, svgElement} from "./dom.js";
import {compareNames, formatDuration, formatPercent, formatRate} from "./format.js";
import {layOutGraph, vertexSize} from "./graph_layout.js";
import {worstStatusOf} from "./problems.js";

export const clientsName = "Clients"; // Stands for the gateways and all other callers that are not a service.
const edgeMemoryMs = 5 * 60000;
const maxNameLength = 22;
const knownEdges = new Map();

/// Returns the summary's edges, and the recent ones that have become idle. The drawing thus stays in place if calls are
/// rare, and still shows the callers of a service that has stopped responding.
export function edgesOf(summary) {
  for (const [key, edge] of knownEdges)
    if (summary.time - edge.time > edgeMemoryMs) knownEdges.delete(key);
    else knownEdges.set(key, {...edge, rate: 0, mean: null, errorShare: 0});
  for (const edge of summary.edges) knownEdges.set(`${edge.from} ${edge.to}`, {...edge, time: summary.time});
  return [...knownEdges.values()].sort((a, b) => compareNames(a.from, b.from) || compareNames(a.to, b.to));
}

const shorten = name => (name.length > maxNameLength ? `…${name.slice(1 - maxNameLength)}` : name);

function createVertex({name, service}) {
  const {width, height} = vertexSize;
  const [title, subtitle] = [-4, 14].map((y, i) => svgElement("text", {y, class: i ? "subtitle" : "name"}));
  const node = svgElement(
    service ? "a" : "g",
    service ? {href: linkTo("service", name)} : {},
    svgElement("title", {text: name || "Gateways and other callers that are not a service's handler"}),
    svgElement("rect", {x: -width / 2, y: -height / 2, width, height, rx: 8}),
    title,
    subtitle,
  );
  const update = ({x, y, service, status, isBottleneck}) => {
    setAttributes(node, {
      transform: `translate(${x} ${y})`,
      class: `vertex ${status} ${isBottleneck ? "bottleneck" : ""}`,
    });
    setText(title, `${{bad: "✕ ", warn: "▲ "}[status] ?? ""}${shorten(name || clientsName)}`);
    const replicas = service && `${service.running} of ${service.running + service.lost} up`;
    setText(subtitle, [replicas, isBottleneck && "bottleneck"].filter(Boolean).join(" · "));
    setAttributes(title, {y: service ? -4 : 5});
  };
  return {node, update};
}

/// Returns a curve that enters each of `points` on its left and leaves it on its right.
function pathThrough(points) {
  let path = `M${points[0].x + points[0].width / 2} ${points[0].y}`;
  for (let i = 1; i < points.length; ++i) {
    const [from, to] = [points[i - 1], points[i]];
    const [startX, endX] = [from.x + from.width / 2, to.x - to.width / 2];
    path += `C${(startX + endX) / 2} ${from.y} ${(startX + endX) / 2} ${to.y} ${endX} ${to.y}`;
    if (i === 1 || i < points.length - 1) path += `h${to.width}`;
  }
  return path;
}

function createEdge() {
  const [line, arrow] = [svgElement("path", {class: "line"}), svgElement("path", {class: "arrow"})];
  const [traffic, errors] = [svgElement("text"), svgElement("text", {class: "errors"})];
  const node = svgElement("g", {}, line, arrow, traffic, errors);
  const update = ({edge, points, label, isReversed}) => {
    const target = isReversed ? points[0] : points.at(-1);
    const direction = isReversed ? -1 : 1;
    setAttributes(node, {class: `edge ${edge.errorShare >= 0.01 ? "failing" : edge.rate ? "" : "idle"}`});
    setAttributes(line, {
      d: pathThrough(points),
      "stroke-width": Math.min(1 + Math.log10(1 + edge.rate) * 0.6, 3.5).toFixed(1),
    });
    setAttributes(arrow, {d: `M${target.x - (direction * target.width) / 2} ${target.y}l${-8 * direction} -5v10z`});
    setAttributes(traffic, {x: label.x, y: label.y - 6});
    setAttributes(errors, {x: label.x, y: label.y + 15});
    setText(traffic, edge.rate ? `${formatRate(edge.rate)}/s · ${formatDuration(edge.mean)}` : "idle");
    setText(errors, edge.errorShare ? `${formatPercent(edge.errorShare)} errors` : "");
  };
  return {node, update};
}

function describeGraph({bottleneck, edges}, focus) {
  const link = name => ({text: name, route: ["service", name]});
  return [
    bottleneck
      ? ["The bottleneck is ", link(bottleneck.service), `. ${bottleneck.reason}`]
      : edges.length
        ? "No service stands out as the bottleneck."
        : "No service has had requests in the last 10 s.",
    focus && [` The graph shows only the neighbors of ${focus}. `, {text: "Show all services", route: ["graph"]}],
  ];
}

/// Creates a graph in `container`. Returns a function that takes the summary and, optionally, a service. If a service
/// is given, only its callers and the services that it calls are drawn.
export function createGraph(container) {
  const caption = element("p", {class: "lead"});
  const [edgeLayer, vertexLayer] = [svgElement("g"), svgElement("g")];
  const drawing = svgElement("svg", {class: "graph"}, edgeLayer, vertexLayer);
  const region = element(
    "div",
    {class: "scroll", role: "region", "aria-label": "Drawing of the service graph", tabindex: "0"},
    drawing,
  );
  container.append(caption, region);
  return (summary, focus) => {
    const edges = edgesOf(summary).filter(({from, to}) => !focus || from === focus || to === focus);
    const shownServices = focus ? [focus] : summary.services.map(({name}) => name);
    const names = [...new Set([...edges.flatMap(({from, to}) => [from, to]), ...shownServices])];
    setContent(caption, describeGraph(summary, focus));
    region.hidden = !names.length;
    if (!names.length) return;
    const {width, height, vertices, routes} = layOutGraph(names, edges);
    setAttributes(drawing, {viewBox: `0 0 ${width} ${height}`, width, height});
    drawing.style.minWidth = `${0.7 * width}px`; // Smaller text would be unreadable, so scroll instead.
    renderList(
      edgeLayer,
      routes.map((route, i) => ({...route, edge: edges[i]})),
      ({edge}) => `${edge.from} ${edge.to}`,
      createEdge,
    );
    const items = names.map(name => ({
      name,
      ...vertices.get(name),
      service: summary.services.find(service => service.name === name),
      status: worstStatusOf(summary.problems.filter(problem => problem.services.includes(name))),
      isBottleneck: name === summary.bottleneck?.service,
    }));
    renderList(vertexLayer, items, ({name, service}) => `${name} ${Boolean(service)}`, createVertex);
  };
}
