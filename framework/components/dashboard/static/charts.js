// Time series charts, with membership events and operator actions marked on the time axis. They are drawn by Chart.js,
// which the page loads as the global `Chart`. It draws all text on a canvas, so no text can become markup.

import {element, requestUpdate, setAttributes, setText} from "./dom.js";
import {formatTime} from "./format.js";
import {describeEvent, eventStatusOf} from "./problems.js";

const minute = 60000;
const ranges = [15, 5, 1]; // In minutes.
// All charts show the same time: the last `rangeMs`, or the interval {start, end} that the user has dragged over.
let rangeMs = ranges[0] * minute;
let zoom = null;
const seriesColorCount = 9; // The variables --series-0 to --series-8 in page.css.
const markerLabels = {
  joined: "joined",
  suspected: "suspected",
  refuted: "alive",
  died: "dead",
  left: "left",
  restarted: "restarted",
};
const markerPriorities = ["bad", "action", "warn", "faint", "good"];

const colorOf = name => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
const isMarked = event => event.kind === "action" || event.kind in markerLabels;
const labelOf = event =>
  event.kind === "action"
    ? `${event.nodes.replace(/(,| and) .*/, "…")}: ${event.description.replace(/ (\(|of |in |into ).*/, "")}`
    : `${event.nodes} ${markerLabels[event.kind]}`;

/// A Chart.js plugin that draws a dashed line for each event. It labels the most important ones, as space permits.
const eventMarkers = {
  id: "eventMarkers",
  afterDatasetsDraw({ctx, chartArea, scales, width, markedEvents = []}) {
    const priorityOf = event => markerPriorities.indexOf(eventStatusOf(event));
    const linePositions = new Set();
    const labelRows = [[], []]; // The [from, to] of each label, in pixels.
    ctx.save();
    ctx.font = `11px ${getComputedStyle(document.body).fontFamily}`;
    ctx.setLineDash([3, 3]);
    for (const event of markedEvents.toSorted((a, b) => priorityOf(a) - priorityOf(b))) {
      const x = Math.round(Math.min(scales.x.getPixelForValue(event.time), chartArea.right)) + 0.5;
      if (linePositions.has(x)) continue;
      linePositions.add(x);
      ctx.strokeStyle = ctx.fillStyle = colorOf(eventStatusOf(event));
      ctx.beginPath();
      ctx.moveTo(x, chartArea.top - 3);
      ctx.lineTo(x, chartArea.bottom);
      ctx.stroke();
      const labelWidth = ctx.measureText(labelOf(event)).width;
      const left = Math.max(chartArea.left, Math.min(x - labelWidth / 2, width - labelWidth));
      const row = labelRows.findIndex(extents =>
        extents.every(([from, to]) => left >= to + 8 || left + labelWidth <= from - 8),
      );
      if (row < 0) continue;
      labelRows[row].push([left, left + labelWidth]);
      ctx.fillText(labelOf(event), left, chartArea.top - 9 - 12 * row);
    }
    ctx.restore();
  },
};

/// Puts the ticks of the time axis on round times.
function setTimeTicks(axis) {
  const tickCount = Math.max(2, Math.floor(axis.chart.width / 110));
  const step =
    [10000, 15000, 30000, minute, 2 * minute, 5 * minute].find(ms => (axis.max - axis.min) / ms <= tickCount) ??
    10 * minute;
  axis.ticks = [];
  for (let value = Math.ceil(axis.min / step) * step; value <= axis.max; value += step) axis.ticks.push({value});
}

function describeNearbyEvents([{chart, parsed}]) {
  const pixelOf = time => chart.scales.x.getPixelForValue(time);
  const nearby = chart.markedEvents.filter(event => Math.abs(pixelOf(event.time) - pixelOf(parsed.x)) <= 6);
  // A tooltip does not wrap its text.
  return nearby.slice(0, 4).flatMap(event => describeEvent(event).match(/\S.{0,40}(?=\s|$)|\S+/g));
}

const optionsOf = ({format, isStacked = false, max, minimumMax}) => ({
  animation: false,
  parsing: false,
  normalized: true,
  maintainAspectRatio: false,
  interaction: {mode: "index", intersect: false},
  layout: {padding: {top: 32}},
  elements: {point: {radius: 0}, line: {borderWidth: isStacked ? 0 : 1.5}},
  scales: {
    x: {
      type: "linear",
      afterBuildTicks: setTimeTicks,
      ticks: {callback: formatTime, maxRotation: 0},
      grid: {display: false},
    },
    y: {
      min: 0,
      max,
      suggestedMax: minimumMax,
      stacked: isStacked,
      afterFit: axis => (axis.width = 62), // Aligns the time axes of all charts.
      ticks: {callback: value => (value ? format(value) : "0"), maxTicksLimit: 5},
      grid: {drawBorder: false},
    },
  },
  plugins: {
    legend: {position: "bottom", labels: {boxWidth: 10, boxHeight: 10, padding: 8}},
    tooltip: {
      callbacks: {
        title: ([item]) => (item ? formatTime(item.parsed.x) : ""),
        label: item => `${item.dataset.label}: ${format(item.parsed.y)}`,
        footer: items => (items.length ? describeNearbyEvents(items) : []),
      },
    },
  },
});

/// Replaces the chart's data. It keeps the dataset objects, so that a line stays hidden if the user has hidden it.
function setDatasets(chart, {isStacked}, times, lines) {
  chart.data.datasets = lines.map(({label, values, color}, index) => {
    const lineColor = colorOf(color ?? `series-${index % seriesColorCount}`);
    const hasValue = i => values[i] !== null && values[i] !== undefined;
    return Object.assign(chart.data.datasets.find(dataset => dataset.label === label) ?? {label}, {
      data: times.map((x, i) => ({x, y: values[i] ?? NaN})),
      borderColor: lineColor,
      backgroundColor: lineColor,
      fill: isStacked && (index ? "-1" : "origin"),
      // A value without neighbors is not part of any line, so it is drawn as a dot.
      pointRadius: isStacked ? 0 : times.map((_, i) => (hasValue(i) && !hasValue(i - 1) && !hasValue(i + 1) ? 1.5 : 0)),
    });
  });
}

function zoomOnDrag(canvas) {
  let dragStart = null;
  canvas.addEventListener("mousedown", event => (dragStart = event.offsetX));
  canvas.addEventListener("mouseleave", () => (dragStart = null));
  canvas.addEventListener("mouseup", event => {
    const pixels = [dragStart ?? event.offsetX, event.offsetX].sort((a, b) => a - b);
    dragStart = null;
    if (pixels[1] - pixels[0] < 5) return;
    const [start, end] = pixels.map(pixel => Chart.getChart(canvas).scales.x.getValueForPixel(pixel));
    zoom = {start, end: Math.max(end, start + minute / 3)};
    requestUpdate();
  });
}

function createChart(container, definition) {
  const caption = element("figcaption");
  const canvas = element("canvas", {role: "img"});
  const figure = element("figure", {class: "chart"}, caption, element("div", {}, canvas));
  container.append(figure);
  zoomOnDrag(canvas);
  let chart = null;
  return history => {
    const allLines = definition.lines(history);
    figure.hidden = !allLines;
    if (!allLines) return;
    const end = zoom?.end ?? history.times.at(-1);
    const start = zoom?.start ?? Math.max(end - rangeMs, Math.min(history.times[0], end - minute));
    const first = Math.max(
      history.times.findLastIndex(time => time <= start),
      0,
    );
    const lines = allLines.map(line => ({...line, values: line.values.slice(first)}));
    const title = typeof definition.title === "function" ? definition.title(history) : definition.title;
    const latest = lines.map(({label, values}) => `${label} ${definition.format(values.at(-1))}`);
    setText(caption, title);
    setAttributes(canvas, {"aria-label": `${title}. Latest values: ${latest.join(", ")}`});
    chart ??= new Chart(canvas, {
      type: "line",
      data: {datasets: []},
      options: optionsOf(definition),
      plugins: [eventMarkers],
    });
    chart.markedEvents = (definition.events?.(history) ?? history.events).filter(
      event => isMarked(event) && event.time >= start && (!zoom || event.time <= end),
    );
    setDatasets(chart, definition, history.times.slice(first), lines);
    const {scales, plugins} = chart.options;
    Object.assign(scales.x, {min: start, max: end});
    scales.x.ticks.color = scales.y.ticks.color = plugins.legend.labels.color = colorOf("faint");
    scales.x.grid.borderColor = scales.y.grid.color = colorOf("line");
    chart.update();
  };
}

/// Creates charts in `container`, and returns a function that fills them from one of the gateway's history views. Each
/// definition has these properties:
///
///   title             a string, or a function of the history
///   format(value)     formats a value with its unit
///   lines(history)    returns a list of {label, values, color}, where `color` is an optional CSS variable. If it
///                     returns `undefined`, the chart is hidden.
///   events(history)   returns the events to mark; optional
///   isStacked         draws stacked areas instead of lines; optional
///   max, minimumMax   fix the top of the value axis, or set a lower bound for it; optional
export function createCharts(container, definitions) {
  if (!globalThis.Chart) {
    const text =
      "This gateway was built without Chart.js, so it has no charts. Install libjs-chart.js, and build it again.";
    container.append(element("p", {class: "notice", text}));
    return () => {};
  }
  const rangeSelect = element(
    "select",
    {},
    ...ranges.map(value => element("option", {value, text: `Last ${value} min`})),
  );
  const zoomOption = element("option", {value: "zoom", text: "Zoomed in"});
  rangeSelect.append(zoomOption);
  const grid = element("div", {class: "charts"});
  container.append(
    element(
      "div",
      {class: "heading"},
      element("h3", {text: "History"}),
      element("label", {class: "hint", text: "Drag over a chart to zoom in. Time range "}, rangeSelect),
    ),
    grid,
  );
  const charts = definitions.map(definition => createChart(grid, definition));
  rangeSelect.addEventListener("change", () => {
    zoom = null;
    rangeMs = rangeSelect.value * minute;
    requestUpdate();
  });
  return history => {
    if (zoom?.end < history.times[0]) zoom = null;
    zoomOption.hidden = !zoom;
    rangeSelect.value = zoom ? "zoom" : rangeMs / minute;
    for (const update of charts) update(history);
  };
}
