import { ApiextensionsV1Api } from '@kubernetes/client-node';
import { adminConfig } from './driver-identity';
import type { EngineLab } from './engine-lab';

/** Installs a CustomResourceDefinition without a schema. */
export async function defineKind(
  engine: EngineLab,
  { plural, kind, group, scope }: Record<'plural' | 'kind' | 'group' | 'scope', string>,
) {
  const api = (await adminConfig(engine)).makeApiClient(ApiextensionsV1Api);
  const openAPIV3Schema = { type: 'object', x_kubernetes_preserve_unknown_fields: true };
  const version = { name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } };
  await api.createCustomResourceDefinition({
    body: {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: `${plural}.${group}` },
      spec: { group, scope, names: { plural, singular: kind.toLowerCase(), kind }, versions: [version] },
    },
  });
}
