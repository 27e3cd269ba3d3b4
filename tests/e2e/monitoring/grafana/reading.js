// Reads what the page shows, for the tests.
import { getActiveThreshold, getFieldDisplayName, LoadingState } from "@grafana/data";
import { sceneGraph, VizPanel } from "@grafana/scenes";

const COLORS = ["green", "blue", "orange", "red"];

/** Returns the size of each text in a tile, and whether the text fits into the tile. */
function measureTexts(tile) {
  const bounds = tile.getBoundingClientRect();
  const texts = [];
  const walker = document.createTreeWalker(tile, NodeFilter.SHOW_TEXT);
  while (walker.nextNode()) {
    const range = new Range();
    range.selectNode(walker.currentNode);
    const { left, right, top, bottom } = range.getBoundingClientRect();
    const fits = left >= bounds.left && right <= bounds.right && top >= bounds.top && bottom <= bounds.bottom;
    const pixels = Number.parseFloat(getComputedStyle(walker.currentNode.parentElement).fontSize);
    texts.push({ text: walker.currentNode.data, pixels, fits });
  }
  return texts;
}

function readTile(element, theme) {
  const tile = element.firstElementChild;
  const [value, name = ""] = [...tile.firstElementChild.children].map((part) => part.textContent).reverse();
  const color = COLORS.find((each) => theme.visualization.getColorByName(each) === element.dataset.tile) ?? element.dataset.tile;
  return { name, value, color, texts: measureTexts(tile) };
}

/** Returns each line that reaches the graph's right edge, with the colour of the threshold that it has reached there. */
function readLines({ series, request }) {
  return series
    .filter(({ length, fields: [time] }) => length > 0 && time.values.at(-1) >= request.range.to - time.config.interval)
    .map((frame) => {
      const { values, config } = frame.fields[1];
      const color = config.thresholds ? getActiveThreshold(values.at(-1), config.thresholds.steps).color : null;
      return { name: getFieldDisplayName(frame.fields[1], frame, series), color };
    });
}

function readPanel(element, theme) {
  const { title, data } = element.drawn;
  const tiles = [...element.querySelectorAll("[data-tile]")].map((tile) => readTile(tile, theme));
  const lines = element.querySelector("canvas") ? readLines(data) : [];
  const heading = element.closest("section").querySelector("h2");
  return { title, titleFits: heading.scrollWidth <= heading.clientWidth, tiles, lines, errors: data.errors ?? [] };
}

/** Returns the selectors and the panels, or null until every panel has been drawn with data for the current time range. */
export function read(scene, theme) {
  const variables = scene.state.$variables.state.variables.map(({ state }) => state);
  const end = +scene.state.$timeRange.state.value.to;
  const isCurrent = ({ drawn: { data } }) => data.state !== LoadingState.Loading && +data.request?.range.to === end;
  const panels = [...document.querySelectorAll("[data-panel]")].filter(isCurrent);
  const expected = sceneGraph.findAllObjects(scene, (each) => each instanceof VizPanel);
  if (variables.some(({ loading }) => loading) || panels.length < expected.length) return null;
  return {
    selectors: variables.map(({ name, options, error }) => ({ name, options: options.map(({ value }) => value), error: error ?? null })),
    panels: panels.map((element) => readPanel(element, theme)),
  };
}
