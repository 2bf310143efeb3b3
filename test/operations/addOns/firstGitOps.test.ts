import assert from 'node:assert/strict';
import { prepareFirstGitOps, type GitOpsTool } from '../../../operations/src/addOns/firstGitOps';

describe('before a GitOps tool is installed', () => {
  /** @param existing objects by the plural name of their kind. */
  function prepare(tool: GitOpsTool, existing: Record<string, string[]> = {}, ready = 'True'): Promise<void> {
    return prepareFirstGitOps(tool, {
      nodes: () => Promise.resolve([{ status: { conditions: [{ type: 'Ready', status: ready }] } }]),
      objects: ({ plural }) => Promise.resolve(existing[plural] ?? []),
    });
  }

  it('accepts a new cluster, but none with the applications of the other tool, which also prunes', async () => {
    await prepare('flux');
    await assert.rejects(prepare('argocd', { kustomizations: ['apps'] }), /Flux already runs/);
    await assert.rejects(prepare('flux', { applications: ['apps'] }), /Argo CD already runs/);
  });

  it('refuses a cluster whose applications another path could delete', async () => {
    const remedy = /prox-ops does not change it\. Remove prox-ops:gitops/;
    await assert.rejects(prepare('flux', { kustomizations: ['apps'] }), remedy);
    await assert.rejects(prepare('flux', { fluxinstances: ['flux'] }), /Flux already runs .*fluxinstances.* flux\)/);
    await assert.rejects(prepare('argocd', { applications: ['apps'] }), /Argo CD already runs in this cluster/);
  });

  it('refuses a cluster without a network, and says what to install', async () => {
    await assert.rejects(prepare('argocd', {}, 'False'), /Argo CD needs a Ready node.* install your CNI/);
  });
});
