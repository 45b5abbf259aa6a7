// Prometheus' answers as data frames, with a panel's transformations and field settings applied by Grafana's own code.
import * as data from "@grafana/data";
import { lastValueFrom } from "rxjs";

export const theme = data.createTheme({ colors: { mode: "dark" } });
export const context = { theme, timeZone: "utc", replaceVariables: (text) => text };

// Grafana's server application fills these registries; the libraries leave them empty.
data.standardTransformersRegistry.setInit(() =>
  [...new Set(Object.values(data.standardTransformers))].map((one) => ({ id: one.id, transformation: () => one })),
);

function registry({ defaults, overrides }) {
  const { custom = {}, ...standard } = defaults;
  const ids = new Set([
    ...Object.keys(standard),
    ...Object.keys(custom).map((key) => `custom.${key}`),
    ...overrides.flatMap((one) => one.properties.map(({ id }) => id)),
  ]);
  return new data.FieldConfigOptionsRegistry(() =>
    [...ids].map((id) => ({
      id,
      path: id.replace("custom.", ""),
      isCustom: id.startsWith("custom."),
      process: (value) => value,
      shouldApply: (field) => field.type !== "time",
    })),
  );
}

const named = (format, labels) => format.replace(/{{(\w+)}}/g, (_, label) => labels[label] ?? "");

function seriesFields({ legendFormat, times }, { metric, values }) {
  const known = new Map(values.filter(([, value]) => value !== "NaN").map(([at, value]) => [at, Number(value)]));
  const config = legendFormat === "__auto" ? {} : { displayNameFromDS: named(legendFormat, metric) };
  return [
    { name: "Time", type: "time", values: times.map((at) => at * 1000) },
    { name: "Value", type: "number", config, values: times.map((at) => known.get(at) ?? null) },
  ];
}

function tableFields({ result, times }, valueName) {
  const labels = [...new Set(result.flatMap(({ metric }) => Object.keys(metric)))].sort();
  return [
    { name: "Time", type: "time", values: result.map(() => times[0] * 1000) },
    ...labels.map((name) => ({ name, type: "string", values: result.map(({ metric }) => metric[name] ?? "") })),
    { name: valueName, type: "number", values: result.map(({ values }) => Number(values[0][1])) },
  ];
}

export async function framesOf({ targets, transformations = [], fieldConfig }) {
  const raw = targets
    .filter(({ result }) => result.length)
    .flatMap((target) =>
      target.format === "table"
        ? [tableFields(target, targets.length > 1 ? `Value #${target.refId}` : "Value")]
        : target.result.map((series) => seriesFields(target, series)),
    )
    .map((fields) => data.createDataFrame({ fields }));
  const frames = await lastValueFrom(data.transformDataFrame(transformations, raw));
  return data.applyFieldOverrides({ ...context, data: frames, fieldConfig, fieldConfigRegistry: registry(fieldConfig) });
}
