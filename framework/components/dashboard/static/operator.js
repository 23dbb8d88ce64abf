// Manages the operator's bearer token, and runs the admin actions that require it.

import {ApiError, command, failuresOf, NetworkError, setToken} from "./api.js";
import {showDialog} from "./dialog.js";
import {byId, requestUpdate, setText, setTextOrHide} from "./dom.js";

const storageKey = "troupe-token"; // Stored only in sessionStorage, which is cleared when the tab closes.
const storedToken = () => sessionStorage.getItem(storageKey) ?? "";

const showOutcome = text => setTextOrHide(byId("outcome"), text);

function applyStoredToken() {
  setToken(storedToken());
  setText(byId("operator-state"), storedToken() ? "set" : "not set");
}

/// Prompts the user for a token. Returns true if the user entered one.
async function promptForToken(reason) {
  const {choice, values} = await showDialog({
    title: "Operator access",
    text: reason,
    fields: [
      {
        label: "Token",
        name: "token",
        type: "password",
        autocomplete: "off",
        required: "",
        pattern: "[!-~]+", // The characters that are safe in an HTTP header.
        title: "Printable ASCII characters, without spaces",
      },
    ],
    buttons: [["use", "Use token"], ...(storedToken() ? [["clear", "Clear token"]] : [])],
  });
  if (!choice) return false;
  choice === "use" ? sessionStorage.setItem(storageKey, values.token) : sessionStorage.removeItem(storageKey);
  if (choice === "clear") location.reload(); // Removes the user data that the page has loaded.
  applyStoredToken();
  requestUpdate();
  return choice === "use";
}

/// Sends an action and returns a message that describes the outcome. If the token is rejected, prompts for another one
/// and retries.
async function sendAction(method, action) {
  try {
    const failures = failuresOf(await command(method, action));
    return failures.length
      ? `The action failed on ${failures.map(([node]) => node).join(", ")}: ${failures[0][1].message}`
      : action.successText;
  } catch (error) {
    if (error instanceof NetworkError) return `The gateway did not respond: ${error.message}`;
    if (!(error instanceof ApiError)) throw error;
    const rejection = `The gateway rejected the action: ${error.message}`;
    if (error.needsToken && (await promptForToken(rejection))) return sendAction(method, action);
    return rejection;
  }
}

/// Calls an admin method, after prompting for a token if none is set. `prepare` collects any further input from the
/// user. It returns {node, message, successText}, or a falsy value to cancel the action.
export async function runAction(method, prepare) {
  showOutcome("");
  if (!storedToken() && !(await promptForToken("This action requires an operator token."))) return;
  const action = await prepare();
  if (!action) return;
  showOutcome(await sendAction(method, action));
  requestUpdate();
}

/// Returns the content of an action button. `target` is appended to the accessible name to make it unique.
export const actionButton = (text, target, method, prepare) => ({
  text,
  label: `${text} ${target}`,
  action: () => runAction(method, prepare),
});

/// Takes the token from a URL that ends in "#token=TOKEN", and removes it from the address bar.
export function takeTokenFromUrl() {
  const [, token] = location.hash.match(/^#token=([!-~]+)$/) ?? [];
  if (!token) return;
  sessionStorage.setItem(storageKey, token);
  history.replaceState(null, "", "#overview");
  applyStoredToken();
}

for (const id of ["operator", "connection-token"])
  byId(id).addEventListener("click", () =>
    promptForToken(
      "You need an operator's token for actions, and to see calls, actors and topics. It is in the file that the " +
        "option gateway.tokens names, and troupe up prints it. The dashboard keeps it until you close this tab.",
    ),
  );
window.addEventListener("hashchange", () => showOutcome(""));
applyStoredToken();
