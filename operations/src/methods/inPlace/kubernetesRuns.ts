import { awaitsNewerApi, componentOf } from '../../cluster/staticPods.js';
import { KubernetesUnreachable } from '../../clients/kubernetes.js';
import { holds } from '../../clients/kubernetesObjects.js';
import { onError } from '../../runtime/errors.js';
import { Refusal } from '../../runtime/findings/refusal.js';
import { notResponding, type PollResult, type Watcher } from '../../runtime/time/waiting.js';
import { proxOps } from '../../runtime/findings/remedy.js';
import { expectWithin, watching, type TimedWait, type Step } from '../../step/step.js';
import { systemPods } from '../../node/apiServer.js';
import { blame } from '../../node/ownFault.js';
import { readNode } from '../../node/cordon.js';
import { talosConditions } from '../../cluster/timeoutReasons.js';

/** Waits until the node's static pods run this Kubernetes version. @throws Refusal with those that do not. */
export async function staticPodsRun(step: Step, version: string): Promise<void> {
  const watcher = watching(step, '/api/v1/pods', { fieldSelector: `spec.nodeName=${step.node.name}` });
  const failure = `The control plane of ${step.node.name} did not run Kubernetes ${version}`;
  await run(step, { failure }, watcher, async () => {
    const pods = await systemPods(step);
    const components = pods.flatMap((pod) => {
      const component = pod.spec?.nodeName === step.node.name ? componentOf(pod) : undefined;
      return component ? [{ ...component, ready: holds(pod, 'Ready') || awaitsNewerApi(pod, pods) }] : [];
    });
    if (!components.some(({ name }) => name === 'kube-apiserver')) return { waiting: 'its API server has no pod yet' };
    const behind = components.filter((component) => component.version !== version || !component.ready);
    if (behind.length === 0) return { done: undefined };
    const states = behind.map((one) => `${one.name} runs ${one.version}${one.ready ? '' : ' and is not ready'}`);
    return { waiting: states.sort().join('; ') };
  });
  step.report(`API server, controller manager and scheduler run ${version}`);
}

/** Waits until the node is Ready with this kubelet version. @throws Refusal with the last state. */
export async function kubeletRuns(step: Step, version: string): Promise<void> {
  const watcher = watching(step, '/api/v1/nodes', { fieldSelector: `metadata.name=${step.node.name}` });
  const failure = `${step.node.name} was not Ready with kubelet ${version}`;
  const fix = `if its kubelet hangs, reboot the node: ${proxOps(`reboot ${step.node.name}`)}`;
  await run(step, { failure, remedy: () => ({ fix }) }, watcher, async () => {
    const node = await readNode(step);
    const found = node?.status?.nodeInfo?.kubeletVersion ?? 'none';
    if (!node || found !== version) return { waiting: `its kubelet still reports ${found}` };
    return holds(node, 'Ready') ? { done: undefined } : { waiting: 'the node is not Ready yet' };
  }).catch(async (error: unknown) => {
    throw error instanceof Refusal ? await blame(step, error) : error;
  });
  step.report(`the node is Ready with kubelet ${version}`);
}

/** The API server may restart meanwhile: no answer counts as not ready yet. */
async function run(
  step: Step,
  words: Pick<TimedWait<void>, 'failure' | 'remedy'>,
  watcher: Watcher,
  look: () => Promise<PollResult<void>>,
): Promise<void> {
  const explain = (): Promise<string[]> => talosConditions(step.session.talos, step.node.address);
  await expectWithin<void>(step, {
    ...words,
    setting: 'rollout.nodeReadyTimeout',
    timeout: step.settings.nodeReadyTimeout,
    watch: [watcher],
    look: async () => ({
      explain,
      ...(await look().catch(onError([KubernetesUnreachable], (error) => notResponding('the Kubernetes API', error)))),
    }),
  });
}
