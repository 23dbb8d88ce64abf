// Formatting of numbers and times. A missing value becomes a dash.

export const pluralize = (count, singular, plural = `${singular}s`) =>
  `${count.toLocaleString("en")} ${count === 1 ? singular : plural}`;

/// Formats microseconds with three significant digits, as the `troupe` command does: "231 µs", "4.66 ms", "12.3 s".
/// Durations of a minute or more are formatted by `formatAge`.
export function formatDuration(micros) {
  if (!(Number(micros) > 0)) return "–";
  const us = Number(Number(micros).toPrecision(3));
  const digits = value => (value < 10 ? value.toFixed(2) : value < 100 ? value.toFixed(1) : value.toFixed(0));
  if (us < 1000) return `${Math.round(us)} µs`;
  if (us < 1e6) return `${digits(us / 1e3)} ms`;
  if (us < 60e6) return `${digits(us / 1e6)} s`;
  return formatAge(us);
}

/// Formats microseconds in whole units, so that the text rarely changes: "12 s", "5 min", "3 h", "2 d".
export function formatAge(micros) {
  const s = Math.max(Number(micros), 0) / 1e6;
  if (s < 60) return `${Math.floor(s)} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  if (s < 172800) return `${Math.floor(s / 3600)} h`;
  return `${Math.floor(s / 86400)} d`;
}

const integerFormat = new Intl.NumberFormat("en", {maximumFractionDigits: 0});
export function formatRate(number) {
  if (number === null || number === undefined) return "–";
  if (number === 0) return "0";
  return number < 10 ? number.toFixed(1) : integerFormat.format(number);
}

export const formatCount = number => (number === null || number === undefined ? "–" : integerFormat.format(number));

export function formatPercent(share) {
  if (share === null || share === undefined) return "–";
  if (share > 0 && share < 0.001) return "<0.1%";
  return `${share > 0 && share < 0.1 ? (share * 100).toFixed(1) : Math.round(share * 100)}%`;
}

export function formatBytes(bytes) {
  if (bytes === null || bytes === undefined) return "–";
  const units = ["B", "KiB", "MiB", "GiB", "TiB"];
  const exponent = Math.min(Math.floor(Math.log2(Math.max(Number(bytes), 1)) / 10), units.length - 1);
  const value = Number(bytes) / 1024 ** exponent;
  return `${value.toFixed(exponent && value < 10 ? 1 : 0)} ${units[exponent]}`;
}

/// Compares names so that "cart-2" comes before "cart-10".
export const compareNames = new Intl.Collator("en", {numeric: true}).compare;

/// Describes the nodes that failed to respond to a query, given as [node, error] pairs. Returns "" if there are none.
export function describeFailures(failures) {
  if (!failures.length) return "";
  const [node, error] = failures[0];
  const others = failures.length > 1 ? ` and ${pluralize(failures.length - 1, "other node")}` : "";
  return `The data of ${node}${others} is missing: ${error.message}.`;
}

/// Formats a `Date.now()` timestamp as "14:03:07". The date is included unless it is today.
export function formatTime(ms) {
  const date = new Date(ms);
  const time = date.toTimeString().slice(0, 8);
  return date.toDateString() === new Date().toDateString() ? time : `${date.toLocaleDateString("en-CA")} ${time}`;
}
