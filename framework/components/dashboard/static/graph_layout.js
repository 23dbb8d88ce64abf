// A layered (Sugiyama) layout of a directed graph, from left to right. It does not use the DOM.
//
// Vertices occupy the even columns. An edge gets a waypoint in each column that it crosses, and its first waypoint
// holds its label. Labels therefore never overlap, and no edge passes through a vertex.

export const vertexSize = {width: 184, height: 48};
const labelSize = {width: 112, height: vertexSize.height};
const gap = {x: 26, y: 12};
const orderingPasses = 4;

/// Returns the column of each vertex, which is right of those of its callers. The edge that closes a cycle is ignored.
function assignColumns(names, edges) {
  const successors = new Map(names.map(name => [name, []]));
  for (const {from, to} of edges) successors.get(from).push(to);
  const postorder = [];
  const visited = new Set();
  const visit = name => {
    if (visited.has(name)) return;
    visited.add(name);
    successors.get(name).forEach(visit);
    postorder.push(name);
  };
  names.forEach(visit);
  const columns = new Map(names.map(name => [name, 0]));
  const placed = new Set();
  for (const name of postorder.reverse()) {
    placed.add(name);
    for (const next of successors.get(name))
      if (!placed.has(next)) columns.set(next, Math.max(columns.get(next), columns.get(name) + 2));
  }
  return columns;
}

/// Stacks the items of a column in their order, each as close as possible to its `wantedY`.
function stack(items) {
  let bottom = -Infinity;
  for (const item of items) {
    item.y = Math.max(item.wantedY, bottom + gap.y + item.height / 2);
    bottom = item.y + item.height / 2;
  }
  const shift = items.reduce((sum, item) => sum + item.y - item.wantedY, 0) / items.length;
  for (const item of items) item.y -= shift;
}

/// Moves each item to the mean height of its neighbors on one side (the barycenter heuristic), which reduces crossings.
function sweep(columns, side) {
  for (const items of columns) {
    for (const item of items)
      item.wantedY = item[side].length ? item[side].reduce((sum, {y}) => sum + y, 0) / item[side].length : item.y;
    stack(items.sort((a, b) => a.wantedY - b.wantedY));
  }
}

/// Lays out the vertices `names` and the `edges` ({from, to}) between them. Returns {width, height, vertices, routes}.
/// `vertices` maps each name to its center {x, y}. `routes` has one {points, label, isReversed} for each edge, where
/// `points` run from left to right, and `label` is one of them.
export function layOutGraph(names, edges) {
  const columns = [];
  const addItem = (column, size) => {
    const item = {column, ...size, y: 0, left: [], right: []};
    (columns[column] ??= []).push(item);
    return item;
  };
  const vertices = new Map(
    [...assignColumns(names, edges)].map(([name, column]) => [name, addItem(column, vertexSize)]),
  );
  const routes = edges.map(({from, to}) => {
    const [first, last] = [vertices.get(from), vertices.get(to)].sort((a, b) => a.column - b.column);
    const points = [first, addItem(first.column + 1, labelSize)];
    for (let column = first.column + 2; column < last.column; ++column)
      points.push(addItem(column, {width: 0, height: 0}));
    if (last !== first) points.push(last);
    for (let i = 1; i < points.length; ++i) {
      points[i - 1].right.push(points[i]);
      points[i].left.push(points[i - 1]);
    }
    return {points, label: points[1], isReversed: first !== vertices.get(from) || first === last};
  });
  const usedColumns = columns.filter(Boolean);
  for (let pass = 0; pass < orderingPasses; ++pass) {
    sweep(usedColumns, "left");
    sweep(usedColumns.toReversed(), "right");
  }

  const items = usedColumns.flat();
  const top = Math.min(...items.map(item => item.y - item.height / 2)) - gap.y;
  let right = 0;
  for (const column of usedColumns) {
    const width = Math.max(...column.map(item => item.width));
    const x = right + (right ? gap.x : gap.y) + width / 2;
    for (const item of column) Object.assign(item, {x, y: item.y - top, width});
    right = x + width / 2;
  }
  return {
    width: right + gap.y,
    height: Math.max(...items.map(item => item.y + item.height / 2)) + gap.y,
    vertices,
    routes,
  };
}
