// Draws the dashboard that the server provides. Tests use it through `window.dashboard`.
import "./boot.js";
import { config } from "@grafana/runtime";
import { SceneTimeRange } from "@grafana/scenes";
import { GlobalStyles, ThemeContext } from "@grafana/ui";
import { flushSync } from "react-dom";
import { createRoot } from "react-dom/client";
import { registerPanels } from "./panels.jsx";
import { read } from "./reading.js";
import { buildScene } from "./scene.js";
import { registerServices } from "./services.js";

const theme = config.theme2;
const { dashboard, datasource } = await (await fetch("/provisioned.json")).json();
const scene = buildScene(dashboard);
registerServices(scene, datasource);
registerPanels();

const root = createRoot(document.querySelector("main"));
const draw = (content) =>
  root.render(
    <ThemeContext.Provider value={theme}>
      <GlobalStyles />
      <div style={{ display: "flex", minHeight: "100vh", padding: theme.spacing(2) }}>{content}</div>
    </ThemeContext.Provider>,
  );

// Tiles choose their font size by measuring their text, so the font must be loaded first. The global styles declare it.
flushSync(() => draw(null));
await Promise.all([400, 500].map((weight) => document.fonts.load(`${weight} 1em Inter`)));
draw(<scene.Component model={scene} />);

window.dashboard = {
  read: () => read(scene, theme),
  refresh(to) {
    const range = scene.state.$timeRange;
    range.setState({ to, value: new SceneTimeRange({ from: range.state.from, to }).state.value });
  },
  select: (name, value) => scene.state.$variables.getByName(name).changeValueTo(value),
};
