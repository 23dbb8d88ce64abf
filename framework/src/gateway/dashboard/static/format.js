// Formatting of numbers, times and status codes.

export const adminService = "troupe.Admin";

const codeNames = [
  "OK",
  "CANCELLED",
  "UNKNOWN",
  "INVALID_ARGUMENT",
  "DEADLINE_EXCEEDED",
  "NOT_FOUND",
  "ALREADY_EXISTS",
  "PERMISSION_DENIED",
  "RESOURCE_EXHAUSTED",
  "FAILED_PRECONDITION",
  "ABORTED",
  "OUT_OF_RANGE",
  "UNIMPLEMENTED",
  "INTERNAL",
  "UNAVAILABLE",
  "DATA_LOSS",
  "UNAUTHENTICATED",
];
export const codeName = number => codeNames[number] ?? `CODE_${number}`;

export const pluralize = (count, singular, plural = `${singular}s`) => `${count} ${count === 1 ? singular : plural}`;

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
  const s = Number(micros) / 1e6;
  if (s < 60) return `${Math.floor(s)} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  if (s < 172800) return `${Math.floor(s / 3600)} h`;
  return `${Math.floor(s / 86400)} d`;
}

const integerFormat = new Intl.NumberFormat("en", {maximumFractionDigits: 0});
export function formatRate(number) {
  if (number === 0) return "0";
  return number < 10 ? number.toFixed(1) : integerFormat.format(number);
}

export const formatPercent = share =>
  `${share > 0 && share < 0.1 ? (share * 100).toFixed(1) : Math.round(share * 100)} %`;

/// Formats a `Date.now()` timestamp as "14:03:07". The date is included unless it is today.
export function formatTime(ms) {
  const date = new Date(ms);
  const time = date.toLocaleTimeString("en-GB");
  return date.toDateString() === new Date().toDateString() ? time : `${date.toLocaleDateString("en-CA")} ${time}`;
}
