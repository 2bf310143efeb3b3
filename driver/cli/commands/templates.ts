import { exactTexts } from '@prox-ops/operations/runtime/exactTexts';
import { stringify } from 'yaml';
import { triggerManifests } from '../../../config/automation/triggerObjects';
import { planCluster } from '../../../config/plan';
import { releaseTemplates } from '../../../config/automation/releaseTemplates';
import { readStackFile } from '../../stack/stackFile';
import { projectFrom, type CommonOptions } from './options';

/** Kubernetes reads YAML 1.1, where an unquoted `no` is false. Not every GitOps tool resolves aliases. */
const YAML = { lineWidth: 0, version: '1.1', aliasDuplicateObjects: false, customTags: exactTexts } as const;

/**
 * `prox-ops templates`: prints the desired machines as Kubernetes manifests, and for a management cluster the trigger that
 * watches them. Reads only the stack file.
 */
export async function templatesCommand(options: CommonOptions & { namespace?: string }): Promise<void> {
  const config = await readStackFile(projectFrom(options).stackFile, { runsSops: true });
  const { trigger } = config.automation;
  const namespace = options.namespace ?? trigger?.namespace ?? 'argo';
  const objects = [
    ...(trigger?.managementCluster === true ? triggerManifests(config, { ...trigger, namespace }) : []),
    ...releaseTemplates(config, planCluster(config), namespace),
  ];
  const text =
    options.json === true
      ? `${JSON.stringify({ apiVersion: 'v1', kind: 'List', items: objects }, null, 2)}\n`
      : objects.map((object) => `---\n${stringify(object, YAML)}`).join('');
  process.stdout.write(text);
}
