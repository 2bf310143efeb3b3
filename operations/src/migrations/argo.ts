import { proxOps } from '../runtime/findings/remedy.js';

/** The settings of which a WorkflowTemplate of 0.5.0 or earlier passes its own copy. Without LINSTOR, it has the first two. */
const COPIED = [
  ...['maxRemediations', 'rebootMode'].map((key) => `rollout.${key}`),
  ...['guardEnabled', 'namespace', 'controllerSelector', 'storagePool', 'evacuationTimeout', 'settleTimeout'].map(
    (key) => `linstor.${key}`,
  ),
];

/** Whether these are the `--set` of such a template. A later one passes a value only if a person has submitted it. */
export function areStoredSettings(given: readonly string[]): boolean {
  const isCopy = (text: string, index: number): boolean =>
    text.startsWith(`${COPIED[index]}=`) && !text.endsWith('=as in the stack file');
  return [2, COPIED.length].includes(given.length) && given.every(isCopy);
}

/** The objects of those releases also have a copy of the maintenance windows. */
export function oldScheduleText(): string {
  return `Argo may never start a run in a maintenance window, because its schedule is from an earlier release of prox-ops. To renew it: ${proxOps('up')}`;
}
