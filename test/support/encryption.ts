/** Without keys, it has the one of Talos' guide. */
export function luks(...keys: object[]): object {
  return { provider: 'luks2', keys: keys.length > 0 ? keys : [{ slot: 0, nodeID: {} }] };
}

export function encryptedVolume(name: 'STATE' | 'EPHEMERAL', ...keys: object[]): object {
  return { apiVersion: 'v1alpha1', kind: 'VolumeConfig', name, encryption: luks(...keys) };
}
