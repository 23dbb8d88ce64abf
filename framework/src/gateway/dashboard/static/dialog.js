// Asking somebody: a native <dialog>, which keeps the focus, closes at Escape, and gives the focus back.

import {element} from "./dom.js";

/// Tells {answer, values}: the value of the button that was pressed, "" for none, and what the fields have, by name.
/// `fields` are the attributes of an <input> each, and its `label`; `buttons` are [[value, text]], the first for Enter.
export function inquire({title, text, fields = [], buttons}) {
  const form = element(
    "form",
    {method: "dialog", class: "fields"},
    element("h2", {text: title}),
    element("p", {id: "dialog-text", text}),
    ...fields.map(({label, ...attributes}) => element("label", {text: label}, element("input", attributes))),
    element(
      "div",
      {class: "controls"},
      ...buttons.map(([value, text], i) =>
        element("button", {value, text, ...(i ? {formnovalidate: ""} : {class: "main"})}),
      ),
      // Without fields, Enter would do at once what is to be confirmed.
      element("button", {value: "", text: "Cancel", formnovalidate: "", ...(!fields.length && {autofocus: ""})}),
    ),
  );
  const dialog = element("dialog", {"aria-label": title, "aria-describedby": "dialog-text"}, form);
  document.body.append(dialog);
  dialog.showModal();
  return new Promise(done =>
    dialog.addEventListener("close", () => {
      dialog.remove();
      done({answer: dialog.returnValue, values: Object.fromEntries(new FormData(form))});
    }),
  );
}
