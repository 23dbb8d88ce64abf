// How numbers, times and codes are written.

export const adminService = "troupe.Admin";

const codes = [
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
export const codeName = number => codes[number] ?? `CODE_${number}`;

export const count = (number, one, many = `${one}s`) => `${number} ${number === 1 ? one : many}`;

/// Three digits, as `troupe` prints them: "231 µs", "4.66 ms", "12.3 s", then "5 min", "3 h", "2 d".
export function duration(micros) {
  if (!(Number(micros) > 0)) return "–";
  const us = Number(Number(micros).toPrecision(3));
  const digits = value => (value < 10 ? value.toFixed(2) : value < 100 ? value.toFixed(1) : value.toFixed(0));
  if (us < 1000) return `${Math.round(us)} µs`;
  if (us < 1e6) return `${digits(us / 1e3)} ms`;
  if (us < 60e6) return `${digits(us / 1e6)} s`;
  return age(us);
}

/// Without digits that change all the time: "12 s", "5 min", "3 h", "2 d".
export function age(micros) {
  const s = Number(micros) / 1e6;
  if (s < 60) return `${Math.floor(s)} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min`;
  if (s < 172800) return `${Math.floor(s / 3600)} h`;
  return `${Math.floor(s / 86400)} d`;
}

const whole = new Intl.NumberFormat("en", {maximumFractionDigits: 0});
export function rate(number) {
  if (number === 0) return "0";
  return number < 10 ? number.toFixed(1) : whole.format(number);
}

export const percent = share => `${share > 0 && share < 0.1 ? (share * 100).toFixed(1) : Math.round(share * 100)} %`;

/// Of a moment as Date.now() has it: "14:03:07", with its day unless that is today.
export function clock(ms) {
  const at = new Date(ms);
  const time = at.toLocaleTimeString("en-GB");
  return at.toDateString() === new Date().toDateString() ? time : `${at.toLocaleDateString("en-CA")} ${time}`;
}
