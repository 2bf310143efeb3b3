import { skipped, verdict, type Check, symptom } from '../cluster/check.js';
import { compareManifests } from '../manifests/compare.js';
import { proxOps } from '../runtime/findings/remedy.js';
import { withNext } from '../runtime/words.js';

export const manifestsCheck: Check = {
  id: 'manifests',
  describe:
    "kube-proxy, flannel and CoreDNS have the images and settings of Talos' manifests, unless others manage them",
  how: 'talosctl get manifests on every control plane; Kubernetes: DaemonSets and Deployments in kube-system',
  run: async ({ session, access }) => {
    const components = await compareManifests(session, access.controlPlanes);
    if (components.length === 0) return skipped('Talos has installed none of them');
    const problems = components
      .filter(({ state }) => state === 'outdated')
      .map(({ name, runs, wanted }) =>
        runs === wanted
          ? symptom(
              withNext(`${name} has other settings.`, proxOps('roll'), ' '),
              `${name} runs with other settings than the stack file has. The next rollout updates it.`,
            )
          : symptom(
              withNext(`${name} has ${runs}, not ${wanted}.`, proxOps('roll'), ' '),
              `${name} runs ${runs} instead of ${wanted}. The next rollout updates it.`,
            ),
      );
    const notes = { current: '', outdated: '', foreign: ' (managed by others)', mixed: ' (the control planes differ)' };
    const found = components.map(({ name, state }) => `${name}${notes[state]}`);
    return verdict(problems, "the images of Talos' manifests", found.join(', '));
  },
};
