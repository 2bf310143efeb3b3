import type { Trigger } from './rolloutWorkflow';

/** Where External Secrets finds a secret. */
type StoredSecret = Pick<Trigger, 'secretStore' | 'secretKey'>;

export const EXTERNAL_SECRET = { apiVersion: 'external-secrets.io/v1', kind: 'ExternalSecret' };

/** External Secrets fetches all properties of the key, so the stack does not have them. Undefined without a store. */
export function externalSecretSpec(name: string, { secretStore, secretKey: key }: StoredSecret): object | undefined {
  if (!secretStore) return undefined;
  return { refreshInterval: '1h', secretStoreRef: secretStore, target: { name }, dataFrom: [{ extract: { key } }] };
}
