// Builds DOM elements. Strings become only text nodes, so chain data is never parsed as markup.

const SVG = "http://www.w3.org/2000/svg";

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value === null || value === undefined || value === false) continue;
    if (name === "on") for (const [event, handler] of Object.entries(value)) element.addEventListener(event, handler);
    else if (name === "vars") for (const [key, given] of Object.entries(value)) element.style.setProperty(`--${key}`, given);
    else element.setAttribute(name, value === true ? "" : String(value));
  }
  element.append(...children.flat(Infinity).filter((child) => child !== null && child !== undefined && child !== false));
  return element;
}

/** Create an HTML element. `on` holds listeners and `vars` CSS variables. Children are nodes or strings. */
export function h(name, attributes, ...children) {
  return fill(document.createElement(name), attributes, children);
}

/** Create an SVG element. */
export function s(name, attributes, ...children) {
  return fill(document.createElementNS(SVG, name), attributes, children);
}

/** Create a link within the page. `route` must contain only validated or encoded text. */
export function link(route, attributes, ...children) {
  return h("a", { href: `#${route}`, ...attributes }, ...children);
}

/** Wrap an element whose content is rebuilt only when its key changes. A link or button in it keeps the focus. */
export function slot(element) {
  let last = null;
  return {
    element,
    set(key, build) {
      if (key === last) return;
      last = key;
      const active = element.contains(document.activeElement) ? document.activeElement : null;
      const mark = active && (active.id || active.getAttribute("href"));
      element.replaceChildren(...[build()].flat().filter(Boolean));
      if (!mark) return;
      const again = [...element.querySelectorAll("[id], a")].find((one) => one.id === mark || one.getAttribute("href") === mark);
      again?.focus({ preventScroll: true });
    },
  };
}

/** Ignore the second click of a double click, and a held Enter key. A development chain mines the first transaction before they arrive. */
export function ignoreRepeat(event) {
  if (event.type === "click" ? event.detail > 1 && event.target.type === "submit" : event.repeat && event.key === "Enter") event.preventDefault();
}
