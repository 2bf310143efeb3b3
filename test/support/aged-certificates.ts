import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { nearExpiry } from '../../driver/engine/access/expiry';
import { type Deployment, plain } from '../../driver/engine/state/deployment';
import { kubeconfigClient, SECRETS_TYPE, talosClient } from '../../driver/engine/state/stateEntries';
import { issue, loadAuthority } from '../../lab/world/certificates';
import type { EngineLab } from './engine-lab';

export type Credentials = Record<'talosconfig' | 'kubeconfig', string>;

/** The credentials in the stack's outputs. */
export async function credentialsOf(engine: EngineLab): Promise<Credentials> {
  const outputs = await engine.pulumiSucceeds('stack', 'output', '--json', '--show-secrets');
  const { talosconfig, kubeconfig } = JSON.parse(outputs) as Credentials;
  return { talosconfig, kubeconfig };
}

/** Gives the state client certificates that have the rest of a year left on that day. */
export async function ageCertificates(engine: EngineLab, day: number): Promise<void> {
  const { talosconfig, kubeconfig } = await credentialsOf(engine);
  let text = await engine.pulumiSucceeds('stack', 'export', '--show-secrets');
  const entry = (JSON.parse(text) as Deployment).deployment.resources?.find(({ type }) => type === SECRETS_TYPE);
  const { certs } = plain(entry?.outputs?.machineSecrets) as {
    certs: Record<'os' | 'k8s', { cert: string; key: string }>;
  };
  for (const [old, { cert, key }, organization] of [
    [talosClient(talosconfig), certs.os, 'os:admin'],
    [kubeconfigClient(kubeconfig).client, certs.k8s, 'system:masters'],
  ] as const) {
    const authority = await loadAuthority(atob(cert), atob(key));
    const aged = await issue(authority, { commonName: 'admin', organization, client: true, days: 365 - day });
    text = text.replaceAll(old.clientCertificate, btoa(aged.crt)).replaceAll(old.clientKey, btoa(aged.key));
  }
  const file = join(engine.project, 'aged.json');
  writeFileSync(file, text, { mode: 0o600 });
  await engine.pulumiSucceeds('stack', 'import', '--file', file).finally(() => rmSync(file));
  assert.ok(nearExpiry(await credentialsOf(engine)));
}
