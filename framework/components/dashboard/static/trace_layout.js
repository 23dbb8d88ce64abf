// Arranges the recorded calls of a trace as a tree on one time axis. It does not use the DOM.
//
// The nodes' clocks are not compared. Each call knows its time since the start of the top-level call, excluding the
// network. The network time of an attempt is assumed to be the same in both directions.

const maxDepth = 30;

/// Returns the parts of an attempt in their order, as {kind, micros}. Execution and waiting alternate in reality.
export function segmentsOf(attempt) {
  const [elapsed, queue, execution, suspended] = ["elapsed", "queue", "execution", "suspended"].map(name =>
    Number(attempt[`${name}Micros`]),
  );
  if (attempt.outcome !== "responded")
    return [{kind: attempt.code === "CANCELLED" ? "cancelled" : "unanswered", micros: elapsed}];
  const oneWay = {kind: "network", micros: Math.max(elapsed - queue - execution - suspended, 0) / 2};
  return [
    oneWay,
    {kind: "queue", micros: queue},
    {kind: "execution", micros: execution},
    {kind: "suspended", micros: suspended},
    oneWay,
  ];
}

/// Returns the rows of the waterfall, in the order of a depth-first walk. A row is {call, depth, start, micros}, with
/// times in microseconds. A row for an attempt also has `attempt` and its `number`. A call has a row of its own only if
/// it has several attempts, or none.
export function layOutTrace(calls) {
  const chainAge = call => Number(call.chainAgeMicros);
  const remaining = new Set(calls.toSorted((a, b) => chainAge(a) - chainAge(b)));
  const rows = [];
  const addCall = (call, start, depth) => {
    if (!remaining.delete(call)) return; // A faulty node could report spans that form a cycle.
    const hasOwnRow = call.attempts.length !== 1;
    if (hasOwnRow) rows.push({call, depth, start, micros: Number(call.elapsedMicros)});
    for (const [index, attempt] of call.attempts.entries()) {
      const offset = Number(attempt.startedMicros);
      const row = {
        call,
        attempt,
        number: index + 1,
        depth: Math.min(depth + hasOwnRow, maxDepth),
        start: start + offset,
        micros: Number(attempt.elapsedMicros),
      };
      rows.push(row);
      const arrival = row.start + (attempt.outcome === "responded" ? segmentsOf(attempt)[0].micros : 0);
      for (const child of [...remaining].filter(({parentSpan}) => parentSpan === attempt.span))
        addCall(child, arrival + Math.max(chainAge(child) - chainAge(call) - offset, 0), row.depth + 1);
    }
  };

  // Order the calls without a recorded parent by their start times, estimated with the browser's clock.
  const spans = new Set(calls.flatMap(call => call.attempts.map(({span}) => span)));
  const startOf = call => 1000 * call.endedAt - Number(call.elapsedMicros);
  const roots = calls.filter(({parentSpan}) => !spans.has(parentSpan)).sort((a, b) => startOf(a) - startOf(b));
  for (const root of roots) addCall(root, startOf(root) - startOf(roots[0]), 0);
  return rows;
}
