import assert from 'node:assert/strict';
import { plainFailure } from '../../../../driver/engine/pulumi/engineFailure';
import { withCurrentToken } from '../../../../driver/engine/repairs/proxmoxToken';
import { secret } from '../../../../driver/engine/state/deployment';
import { PROXMOX_PROVIDER } from '../../../../driver/engine/state/stateEntries';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/request';
import { configuration, TOKEN } from '../../../components/support/recording';
import { stackWithClients } from '../../../support/stackWithClients';

describe('a token that was renewed after the last update', () => {
  const OLD = 'prox-ops@pve!old=99999999-2222-3333-4444-555555555555';
  const provider = { urn: 'urn:provider', type: PROXMOX_PROVIDER, custom: true, inputs: { apiToken: secret(OLD) } };
  const renewed = (call: () => Promise<unknown>) => {
    const stack = stackWithClients([], { proxmox: { writer: { call } } });
    Object.assign((stack as unknown as { ports: object }).ports, { readStackFile: async () => configuration() });
    return withCurrentToken(stack, { version: 3, deployment: { resources: [provider] } });
  };

  it('reaches the provider of a state that has no node left', async () => {
    const state = await renewed(async () => []);
    assert.deepEqual(state?.deployment.resources?.[0]?.inputs, { apiToken: secret(TOKEN) });
  });

  it('is not recorded while Proxmox refuses it', async () => {
    assert.equal(await renewed(() => Promise.reject(new ProxmoxError('refused', 401))), undefined);
  });

  it('is named as the cause if a download fails with HTTP 401', () => {
    const failure = 'error in GetQueryURLMetadata: received an HTTP 401 response - Reason: Authentication failed!';
    assert.match(plainFailure([failure], '').join(), /^Proxmox has refused the API token \(HTTP 401\)/);
  });
});
