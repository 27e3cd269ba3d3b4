// Grafana does not publish its panels "stat" and "timeseries", only the components that they draw with. These panels connect the
// dashboard's options to those components, and mark the elements that reading.js looks for.
import {
  FieldType,
  getDisplayValueAlignmentFactors,
  getFieldDisplayValues,
  identityOverrideProcessor,
  PanelPlugin,
  standardFieldConfigEditorRegistry,
} from "@grafana/data";
import { setPluginImportUtils } from "@grafana/runtime";
import { BigValue, TimeSeries, useTheme2, VizRepeater } from "@grafana/ui";

const TILE_SPACING_PIXELS = 3;
const STANDARD_OPTIONS = ["unit", "min", "max", "decimals", "noValue", "color", "mappings", "thresholds"];
const GRAPH_DEFAULTS = {
  drawStyle: "line",
  lineInterpolation: "linear",
  lineWidth: 1,
  fillOpacity: 0,
  showPoints: "auto",
  pointSize: 5,
  axisPlacement: "auto",
  scaleDistribution: { type: "linear" },
  thresholdsStyle: { mode: "off" },
};

function Stat({ data, options, fieldConfig, replaceVariables, timeZone, width, height, renderCounter }) {
  const theme = useTheme2();
  const { reduceOptions, colorMode, graphMode, text, orientation = "auto", textMode = "auto", justifyMode = "auto" } = options;
  const style = { colorMode, graphMode, text, textMode, justifyMode, theme, disableWideLayout: options.wideLayout === false };
  const tile = ({ value, ...layout }) => (
    <div data-tile={value.display.color} style={{ display: "contents" }}>
      <BigValue {...layout} {...style} value={value.display} />
    </div>
  );
  return (
    <VizRepeater
      getValues={() => getFieldDisplayValues({ data: data.series, fieldConfig, reduceOptions, replaceVariables, theme, timeZone })}
      getAlignmentFactors={getDisplayValueAlignmentFactors}
      renderValue={tile}
      source={data}
      itemSpacing={TILE_SPACING_PIXELS}
      autoGrid
      {...{ orientation, width, height, renderCounter }}
    />
  );
}

function Graph({ data, options, fieldConfig, timeRange, timeZone, width, height }) {
  const frames = data.series.filter((frame) => frame.length > 0);
  if (frames.length === 0) {
    return <div style={{ display: "grid", placeItems: "center", height }}>{fieldConfig.defaults.noValue ?? "No data"}</div>;
  }
  const legend = { calcs: [], ...options.legend };
  return <TimeSeries structureRev={data.structureRev} {...{ frames, legend, options, timeRange, timeZone, width, height }} />;
}

/** Returns a panel plugin. Its element gets the data that it was last drawn with. */
function plugin(id, Panel) {
  const Marked = (props) => (
    <div data-panel={props.title} style={{ height: props.height }} ref={(element) => element && Object.assign(element, { drawn: props })}>
      <Panel {...props} />
    </div>
  );
  return Object.assign(new PanelPlugin(Marked), { meta: { id, info: {} } });
}

function fieldOption(id, defaultValue) {
  const noEditor = () => null;
  const shouldApply = (field) => field.type !== FieldType.time;
  return { id, path: id, name: id, defaultValue, editor: noEditor, override: noEditor, process: identityOverrideProcessor, shouldApply };
}

export function registerPanels() {
  standardFieldConfigEditorRegistry.setInit(() => STANDARD_OPTIONS.map((id) => fieldOption(id)));
  const plugins = {
    stat: plugin("stat", Stat).useFieldConfig().setNoPadding(),
    timeseries: plugin("timeseries", Graph).useFieldConfig({
      standardOptions: { color: { defaultValue: { mode: "palette-classic" } } },
      useCustomConfig: (builder) => {
        for (const [id, value] of Object.entries(GRAPH_DEFAULTS)) builder.addCustomEditor(fieldOption(id, value));
      },
    }),
  };
  setPluginImportUtils({ importPanelPlugin: async (id) => plugins[id], getPanelPluginFromCache: (id) => plugins[id] });
}
