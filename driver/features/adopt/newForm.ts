import { newKinds } from '../../../config/releases/newForm';
import type { Findings } from './findings';
import type { LiveNode } from './liveCluster';

/** Reports nodes with documents of Talos 1.14. Their secrets, name and subnets are not where `adopt` looks for them. */
export function checkForm(nodes: Pick<LiveNode, 'name' | 'documents'>[], findings: Findings): void {
  const found = nodes.filter(({ documents }) => newKinds(documents).length > 0);
  const kinds = newKinds(found.flatMap(({ documents }) => documents));
  if (kinds.length === 0) return;
  const names = found.map(({ name }) => name).join(', ');
  findings.problem(
    `prox-ops cannot adopt ${names} yet, because it does not read the documents that Talos 1.14 has added to the machine ` +
      `configuration, such as ${kinds.slice(0, 3).join(', ')}. It adopts a cluster on 1.14 whose configuration has the form ` +
      'of 1.13 or older (talosctl gen config --talos-version v1.13).',
  );
}
