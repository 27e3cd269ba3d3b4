// Builds Grafana's scene objects from a dashboard's JSON.
import {
  EmbeddedScene,
  QueryVariable,
  SceneGridItem,
  SceneGridLayout,
  SceneGridRow,
  SceneQueryRunner,
  SceneTimeRange,
  SceneVariableSet,
  VariableValueSelectors,
  VizPanel,
} from "@grafana/scenes";

function variable({ current, multi, options, ...others }) {
  return new QueryVariable({ ...others, isMulti: multi, value: current.value, text: current.text });
}

function gridItem({ type, title, description, options, fieldConfig, datasource, targets, gridPos }) {
  const $data = new SceneQueryRunner({ datasource, queries: targets, maxDataPointsFromWidth: true });
  const body = new VizPanel({ pluginId: type, title, description, options, fieldConfig, $data });
  return new SceneGridItem({ x: gridPos.x, y: gridPos.y, width: gridPos.w, height: gridPos.h, body });
}

export function buildScene({ panels, templating, time }) {
  const children = panels.map((panel) =>
    panel.type === "row" ? new SceneGridRow({ title: panel.title, y: panel.gridPos.y }) : gridItem(panel),
  );
  return new EmbeddedScene({
    $timeRange: new SceneTimeRange(time),
    $variables: new SceneVariableSet({ variables: templating.list.map(variable) }),
    controls: [new VariableValueSelectors({})],
    body: new SceneGridLayout({ children, isLazy: false }),
  });
}
