// A data table that is updated in place, and shows long lists a page at a time.

import {element, joinParts, paginate, renderList, setContent, setTextOrHide} from "./dom.js";
import {formatDuration, formatPercent, formatRate} from "./format.js";

/// Creates a table in `container`, and returns a function that fills it with a list of items.
///
///   caption         the table's accessible name
///   keyOf(item)     identifies a row
///   classOf(item)   the row's CSS class; optional
///   emptyText       shown instead of a table without rows
///   columns         a list of {title, className, content(item)}; see `setContent`. Instead of `content`, a column may
///                   have `create()`, which returns a component {node, update(item)}. The first column names the row.
export function createTable(container, {caption, keyOf, classOf, emptyText, columns, pageSize = 50}) {
  const classAttribute = className => (className ? {class: className} : {});
  const headers = columns.map(({title, className}) =>
    element("th", {scope: "col", text: title, ...classAttribute(className)}),
  );
  const body = element("tbody");
  const table = element(
    "table",
    {},
    element("caption", {class: "visually-hidden", text: caption}),
    element("thead", {}, element("tr", {}, ...headers)),
    body,
  );
  const region = element(
    "div",
    {class: "scroll", role: "region", "aria-label": caption, tabindex: "0", hidden: ""},
    table,
  );
  const emptyNote = element("p", {class: "empty", hidden: ""});
  container.append(region, emptyNote);

  const createCell = ({className, content, create}, index) => {
    const node = element(index ? "td" : "th", {...(!index && {scope: "row"}), ...classAttribute(className)});
    if (!create) return {node, update: item => setContent(node, content(item))};
    const component = create();
    node.append(component.node);
    return {node, update: component.update};
  };
  const createRow = () => {
    const cells = columns.map(createCell);
    const node = element("tr", {}, ...cells.map(cell => cell.node));
    const update = item => {
      node.className = classOf?.(item) ?? "";
      for (const cell of cells) cell.update(item);
    };
    return {node, update};
  };
  return paginate(container, pageSize, items => {
    region.hidden = !items.length;
    setTextOrHide(emptyNote, items.length ? "" : emptyText);
    renderList(body, items, keyOf, createRow);
  });
}

export const numberColumn = (title, content) => ({title, className: "number", content});

/// Shows server errors in red, and separately the other errors, such as NOT_FOUND, which may be normal.
function describeErrors({rate, errorShare, errorCode, serverErrorShare, serverErrorCode}) {
  if (!errorShare) return rate ? "0%" : "–";
  const otherShare = errorShare - serverErrorShare;
  const otherCode = errorCode === serverErrorCode ? "other" : errorCode;
  const parts = [
    serverErrorShare > 0 && {text: `${formatPercent(serverErrorShare)} ${serverErrorCode}`, className: "bad"},
    otherShare > 0 && `${formatPercent(otherShare)} ${otherCode}`,
  ];
  return joinParts(parts.filter(Boolean));
}

/// The columns that services, methods and replicas have in common.
export const metricColumns = [
  numberColumn("Requests/s", item => formatRate(item.rate)),
  numberColumn("p50", item => formatDuration(item.p50)),
  numberColumn("p99", item => formatDuration(item.p99)),
  {title: "Errors", className: "errors", content: describeErrors},
];
