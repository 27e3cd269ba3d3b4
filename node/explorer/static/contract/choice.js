// Says where the contract page's ABI comes from, and lets the user choose a loaded one if no artifact describes the contract.

import { abiChoices, isVerified } from "../lib/abis.js";
import { hasFunctions } from "../lib/catalog.js";
import { h, slot } from "../lib/dom.js";
import { abiAdvice } from "../lib/parts.js";
import { withDraft } from "./drafts.js";

const AMBIGUOUS = "Several artifacts with this name match this code. Parameter names that differ between them are left out.";
const PARTIAL = "The verified source is only a partial match, so its names are unproven. A parameter may not mean what its name says.";

/** Return the key under which a choice is stored. A unique name survives recompiling, but a namesake's number may pass to another. */
const keyOf = ({ abi, label }) => (label === abi.name && label) || abi.id;

/** Return the notice's `element`, and a function `owners`, which takes the `owners` of an account and returns the ABIs to use. */
export function abiChoice(address, onChange) {
  const notice = slot(h("div", { class: "stack" }));
  let field = null;
  const build = (known, choices, hasSource) => {
    const isUnknown = !hasSource && !known.some(hasFunctions);
    const isAmbiguous = known.some((abi) => abi.isAmbiguous);
    const warnings = [
      isUnknown && ["No known ABI matches this contract's code: ", abiAdvice()],
      isAmbiguous && AMBIGUOUS,
      known.some(({ match }) => match === "partial") && PARTIAL,
    ].filter(Boolean);
    const canChoose = choices.length > 0 && (isAmbiguous || known.filter(hasFunctions).every(isVerified));
    const first = h("option", { value: "" }, isUnknown ? "none" : isAmbiguous ? "all that match" : "the verified source");
    const options = choices.map((one) => h("option", { value: keyOf(one) }, one.label));
    field = canChoose ? withDraft(h("select", { id: "abi", on: { change: onChange } }, first, options), `${address} abi`) : null;
    const choice = field && h("label", { class: "sender" }, isUnknown ? "Or use the ABI of" : "Use the ABI of", field);
    return warnings.length
      ? h(
          "div",
          { class: "notice unknown-abi" },
          warnings.map((one) => h("p", null, one)),
          choice,
        )
      : choice;
  };
  const owners = (all) => {
    const known = all.filter(Boolean);
    const choices = abiChoices();
    notice.set(JSON.stringify([all.map((abi) => abi?.id), choices.map(keyOf)]), () => build(known, choices, isVerified(all.at(-1))));
    const chosen = choices.find((one) => keyOf(one) === field?.value);
    return chosen ? [chosen.abi] : known;
  };
  return { element: notice.element, owners };
}
