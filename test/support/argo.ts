import assert from 'node:assert/strict';

interface Parameters {
  parameters: { name: string; value: string }[];
}

export interface WorkflowSpec {
  entrypoint: string;
  arguments: Parameters;
  templates: {
    name: string;
    steps?: { name: string; template: string; arguments: Parameters }[][];
    container?: { command: string[]; args: string[]; env: { name: string; value?: string }[] };
  }[];
}

/** The container of a step, with its parameters filled in as Argo does. */
export function containerOfStep(spec: WorkflowSpec, name: string, entrypoint = spec.entrypoint) {
  const template = (wanted: string) => spec.templates.find((one) => one.name === wanted) ?? assert.fail(wanted);
  const step =
    template(entrypoint)
      .steps?.flat()
      .find((one) => one.name === name) ?? assert.fail(name);
  const values = new Map([['workflow.name', 'prox-ops-rollout-test']]);
  const filled = (text: string) =>
    text.replaceAll(/\{\{([^}]+)\}\}/g, (_, key: string) => values.get(key) ?? assert.fail(`no value of ${key}`));
  for (const one of spec.arguments.parameters) values.set(`workflow.parameters.${one.name}`, one.value);
  for (const one of step.arguments.parameters) values.set(`inputs.parameters.${one.name}`, filled(one.value));
  const container = template(step.template).container ?? assert.fail(`${step.template} has no container`);
  const env = container.env.map((one) => (one.value === undefined ? one : { ...one, value: filled(one.value) }));
  return { ...container, env, command: container.command.map(filled), args: container.args.map(filled) };
}
