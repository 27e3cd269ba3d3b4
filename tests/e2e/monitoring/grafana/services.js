// The services that Grafana's application gives to its packages. The data source is Grafana's own.
import { EventBusSrv, LoadingState, urlUtil } from "@grafana/data";
import { PrometheusDatasource } from "@grafana/prometheus";
import { setAppEvents, setBackendSrv, setDataSourceSrv, setRunRequest, setTemplateSrv } from "@grafana/runtime";
import { sceneGraph } from "@grafana/scenes";
import { from, map } from "rxjs";

async function send(request) {
  const { url, params, method, headers, data } = request;
  const isForm = headers?.["Content-Type"]?.includes("urlencoded");
  const body = data && (isForm ? urlUtil.toUrlParams(data) : JSON.stringify(data));
  const response = await fetch(urlUtil.appendQueryToUrl(url, urlUtil.toUrlParams(params ?? {})), { method, headers, body });
  return { data: await response.json(), status: response.status, ok: response.ok, headers: response.headers, config: request };
}

function runRequest(source, request, query = source.query.bind(source)) {
  const toPanelData = ({ data, errors }) => ({
    state: errors?.length ? LoadingState.Error : LoadingState.Done,
    series: data,
    errors,
    request,
    timeRange: request.range,
  });
  return from(query(request)).pipe(map(toPanelData));
}

/** Registers the services for a scene. `provisioned` is the data source's entry in its provisioning file. */
export function registerServices(scene, provisioned) {
  const templates = {
    replace: (text, variables, format) => text && sceneGraph.interpolate(scene, text, variables, format),
    containsTemplate: (text) => Boolean(text?.includes("$")),
    getVariables: () => [],
    getAdhocFilters: () => [],
  };
  const settings = { ...provisioned, url: `/api/datasources/uid/${provisioned.uid}/resources`, meta: { id: provisioned.type } };
  const source = new PrometheusDatasource(settings, templates);
  setAppEvents(new EventBusSrv());
  setBackendSrv({
    fetch: (request) => from(send(request)),
    get: async (url, params) => (await send({ url, params })).data,
  });
  setTemplateSrv(templates);
  setDataSourceSrv({ get: async () => source, getInstanceSettings: () => settings });
  setRunRequest(runRequest);
}
