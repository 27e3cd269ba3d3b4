// Runs in the page, with the console's `getEventListeners`. Its value lists the elements that a keyboard cannot use.

(() => {
  const CONTROLS = "a[href], button, input, select, textarea, summary, [tabindex='0']";
  const root = document.querySelector("dialog:modal") ?? document.body;

  const isControl = (element) => element.matches(CONTROLS);

  /** Return whether an element scrolls, and has no control from which arrow keys could scroll it. */
  function scrolls(element) {
    if ([...element.querySelectorAll(CONTROLS)].some((control) => control.checkVisibility())) return false;
    const { overflowX, overflowY } = getComputedStyle(element);
    const scrollsAcross = ["auto", "scroll"].includes(overflowX) && element.scrollWidth > element.clientWidth;
    return scrollsAcross || (["auto", "scroll"].includes(overflowY) && element.scrollHeight > element.clientHeight);
  }

  /** Return whether an element reacts to clicks by itself. A listener on a container of controls is taken to serve those. */
  function takesClicks(element) {
    if (element.closest(CONTROLS) || element.closest("label")?.control) return false;
    if (getComputedStyle(element).cursor === "pointer") return true;
    return Boolean(getEventListeners(element).click) && !element.querySelector(CONTROLS);
  }

  /** Return whether Tab reaches an element, or else another one from which arrow keys lead to it. */
  const isReachable = (element) => element.tabIndex >= 0 || element.closest("[aria-keyshortcuts]")?.querySelector("[tabindex='0']");

  function showsFocus(element) {
    // A transparent input is drawn by the element after it.
    const drawn = getComputedStyle(element).opacity === "0" ? element.nextElementSibling : element;
    const { outlineStyle, outlineWidth } = getComputedStyle(drawn ?? element);
    return outlineStyle !== "none" && Number.parseFloat(outlineWidth) > 0;
  }

  function problemOf(element) {
    if (!element.checkVisibility({ visibilityProperty: true }) || element.matches(":disabled")) return null;
    if (!isControl(element) && !scrolls(element) && !takesClicks(element)) return null;
    if (!isReachable(element)) return "keyboard: Tab does not reach it";
    element.focus({ preventScroll: true, focusVisible: true });
    if (document.activeElement !== element) return "keyboard: it takes no focus";
    return showsFocus(element) ? null : "keyboard: its focus is invisible";
  }

  const focused = document.activeElement;
  const problems = [...root.querySelectorAll("*")].flatMap((element) => {
    const problem = problemOf(element);
    return problem ? [`${problem}: ${element.outerHTML.slice(0, 160)}`] : [];
  });
  document.activeElement.blur();
  focused.focus({ preventScroll: true });
  return problems;
})();
