import { holds, talosAddress, type Node } from '../clients/kubernetesObjects.js';
import { describeMissing, missingVolumes } from '../storage/dataDisk.js';
import { askNodes } from '../clients/askNodes.js';
import { isChecked, verdict, type Check, symptom } from '../cluster/check.js';

/** Talos reports a machine as ready without its user volumes. A rollout asks only the node that it has changed. */
export const userVolumesCheck: Check = {
  id: 'volumes',
  describe: 'Talos has mounted every user volume',
  how: 'Talos: volumestatuses and mountstatuses of every node that is Ready',
  run: async (ctx) => {
    const { kubernetes, talos } = ctx.session;
    const nodes = ((await kubernetes.list<Node>('/api/v1/nodes')) ?? []).flatMap((node) => {
      const address = talosAddress(node);
      const { name } = node.metadata;
      return address !== undefined && holds(node, 'Ready') && isChecked(ctx, name) ? [{ name, address }] : [];
    });
    const answers = [...(await askNodes(nodes, ({ address }) => talos.volumes(address)))];
    const problems = answers.flatMap(([name, answer]) =>
      'found' in answer
        ? missingVolumes(answer.found).map((volume) =>
            symptom(`${name}: ${describeMissing(volume)}`, `On ${name}, the user volume ${describeMissing(volume)}.`),
          )
        : [],
    );
    const silent = answers.filter(([, answer]) => 'trouble' in answer).map(([name]) => name);
    const unknown = silent.length > 0 ? `; no answer from ${silent.join(', ')}` : '';
    return verdict(problems, 'mounted user volumes', `none is missing${unknown}`);
  },
};
