// Who sits at the page: the token that its requests carry, and the orders that he gives.

import {command, missingOf, Refusal, Silence, useToken} from "./api.js";
import {inquire} from "./dialog.js";
import {byId, element, say, sayOrHide} from "./dom.js";

const storedAs = "troupe-token"; // in sessionStorage alone, which ends with the tab
const stored = () => sessionStorage.getItem(storedAs) ?? "";

const tell = text => sayOrHide(byId("outcome"), text);
const askAgain = () => document.dispatchEvent(new Event("change")); // main.js listens

function takeStored() {
  useToken(stored());
  say(byId("operator-state"), stored() ? "token given" : "no token");
}

/// Whether there is another token now.
async function askForToken(why) {
  const {answer, values} = await inquire({
    title: "Operator",
    text: why,
    fields: [
      {
        label: "Token",
        name: "token",
        type: "password",
        autocomplete: "off",
        required: "",
        pattern: "[!-~]+", // what a header can carry
        title: "Letters, digits and signs, without spaces",
      },
    ],
    buttons: [["use", "Use it"], ...(stored() ? [["forget", "Forget"]] : [])],
  });
  if (!answer) return false;
  answer === "use" ? sessionStorage.setItem(storedAs, values.token) : sessionStorage.removeItem(storedAs);
  takeStored();
  askAgain();
  return answer === "use";
}

/// Gives the order, and says what came of it. Another token may be what it needs.
async function give(method, what) {
  try {
    const missing = missingOf(await command(method, what));
    return missing.length
      ? `${missing.map(([name]) => name).join(", ")} did not take the order: ${missing[0][1].message}`
      : what.done;
  } catch (problem) {
    if (problem instanceof Silence) return `The gateway has not answered: ${problem.message}`;
    if (!(problem instanceof Refusal)) throw problem;
    const isForOthers = ["unauthenticated", "permission_denied"].includes(problem.code);
    if (isForOthers && (await askForToken(`The gateway refused: ${problem.message}`))) return give(method, what);
    return `The gateway refused: ${problem.message}`;
  }
}

/// An order by somebody who has a token, or gives one first. `prepare` asks him what else is to be asked, and tells
/// {node, message, done}, `done` being what to say of a success; or nothing, when he thinks better of it.
export async function order(method, prepare) {
  tell("");
  if (!stored() && !(await askForToken("An order takes an operator's token."))) return;
  const what = await prepare();
  if (!what) return;
  tell(await give(method, what));
  askAgain();
}

/// The button of a row, whose `whose` tells it from the others'.
export function orderButton(text, whose, method, prepare) {
  const button = element("button", {type: "button", text, "aria-label": `${text} ${whose}`});
  button.addEventListener("click", () => order(method, prepare));
  return button;
}

for (const id of ["operator", "connection-token"])
  byId(id).addEventListener("click", () =>
    askForToken("All that this page asks carries the token, until the tab is closed. Actions and the Calls view need an operator's token."),
  );
window.addEventListener("hashchange", () => tell(""));
takeStored();
