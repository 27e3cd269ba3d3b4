// Grafana's packages read these globals when they are imported. Its server normally writes them into the page.
window.grafanaBootData = {
  settings: { featureToggles: {}, panels: {}, datasources: {} },
  user: { locale: "en-US", language: "en-US", theme: "dark" },
  navTree: [],
};
window.__grafana_public_path__ = "/public/";
