// Modal dialogs. The native <dialog> element traps the focus, closes on Escape, and then restores the focus.

import {element} from "./dom.js";

/// Shows a dialog and resolves to {choice, values} when it closes. `choice` is the value of the pressed button, or ""
/// if the dialog was cancelled. `values` maps each field's name to its value.
///
/// Each entry of `fields` holds a `label` and the attributes of an <input>. `buttons` is a list of [value, text]
/// pairs, of which the first is the default button.
export function showDialog({title, text, fields = [], buttons}) {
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
        element("button", {value, text, ...(i ? {formnovalidate: ""} : {class: "primary"})}),
      ),
      // In a confirmation dialog, Cancel gets the focus so that an accidental Enter does not confirm the action.
      element("button", {value: "", text: "Cancel", formnovalidate: "", ...(!fields.length && {autofocus: ""})}),
    ),
  );
  const dialog = element("dialog", {"aria-label": title, "aria-describedby": "dialog-text"}, form);
  document.body.append(dialog);
  dialog.showModal();
  return new Promise(resolve =>
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve({choice: dialog.returnValue, values: Object.fromEntries(new FormData(form))});
    }),
  );
}
