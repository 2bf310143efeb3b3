import assert from 'node:assert/strict';
import { ownershipTag } from '@prox-ops/operations/clients/proxmox/ownershipTag';
import { refuseForeignUpdate } from '@prox-ops/operations/deletion/proof';
import { deleteVm } from '@prox-ops/operations/deletion/refusal';
import { deletionGuardProvider } from '@prox-ops/operations/lifecycle/deletionGuard';
import { type Consent, NO_CONSENT } from '@prox-ops/operations/runtime/contract/consent';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import {
  FakeGuests,
  type Guest,
  type MachineIs,
  machineThatIs,
  OTHER_OWNER,
  OWNER,
  W1,
  W1_CONFIG,
} from '../../support/guests';

const ALL: Consent = { holds: 'data', unmarked: true, otherAuthorities: true };

function siteWith(guest: Partial<Guest>, is: MachineIs = 'ours') {
  const api = new FakeGuests({ 101: { runs: true, ...guest, config: { ...W1_CONFIG, ...guest.config } } });
  return { api, owner: OWNER, talos: machineThatIs(is) };
}

describe('deleting a VM', () => {
  async function refused(site: ReturnType<typeof siteWith>, consent: Consent, why: RegExp) {
    await assert.rejects(deleteVm(W1, site, consent), why);
    assert.deepEqual(site.api.writes, []);
  }

  it('stops and deletes one that is ours and empty, without any consent', async () => {
    const site = siteWith({}, 'in maintenance');
    assert.equal(await deleteVm(W1, site, NO_CONSENT), 'thor');
    assert.deepEqual(site.api.writes, ['POST 101/status/stop', 'DELETE 101']);
  });

  it('needs a separate consent for contents, a missing mark and other authorities', async () => {
    const cases = [
      [() => siteWith({}), { ...ALL, holds: 'nothing' }, /it may hold data/],
      [() => siteWith({ config: { tags: '' } }, 'silent'), { holds: 'data' }, /nothing proves that it belongs/],
      [() => siteWith({}, 'of other CA'), { holds: 'data', unmarked: true }, /may belong to another cluster/],
    ] as const;
    for (const [site, consent, why] of cases) {
      await refused(site(), consent, why);
      assert.equal(await deleteVm(W1, site(), ALL), 'thor');
    }
  });

  it('has no consent for the VM of another cluster, or for one that Proxmox does not show', async () => {
    await refused(siteWith({ config: { tags: ownershipTag(OTHER_OWNER, 101) } }), ALL, /cluster with other secrets/);
    const silent = siteWith({});
    silent.api.fails = /config/;
    await refused(silent, ALL, /Proxmox does not show whose it is/);
  });

  it('asks again after a lock, because that may have been a restore', async () => {
    const site = siteWith({ runs: false, config: { lock: 'create' }, tasks: ['qmdestroy'] });
    site.api.onUnlock = () => void site.api.guests[101]!.tasks!.unshift('qmrestore');
    await refused(site, NO_CONSENT, /restored from a backup/);
  });
});

describe('the guard of a VM', () => {
  const { vmId, ...guarded } = { ...W1, node: { ...W1.node!, name: 'guarded' } };
  const inputs = { vm: String(vmId), guarded, access: { clusterName: 'home' } as never };
  const providerOn = (site: ReturnType<typeof siteWith>, env = {}, destroys = false) =>
    deletionGuardProvider({
      env,
      processes: { endWithEngine: () => undefined, engineDestroys: () => destroys },
      witnesses: () => site,
    });

  it('lets a direct update delete only an empty VM', async () => {
    await providerOn(siteWith({}, 'in maintenance')).delete('', inputs);
    await assert.rejects(providerOn(siteWith({})).delete('', inputs), { message: /may hold data.*\nNext: /s });
  });

  it('waits until a backup has ended, because Proxmox would refuse the deletion', async () => {
    const site = siteWith({ config: { lock: 'backup' } }, 'in maintenance');
    site.api.onUnlock = () => void delete site.api.guests[101]!.config['lock'];
    await providerOn(site).delete('', inputs);
    assert.equal(site.api.guests[101]!.config['lock'], undefined);
  });

  it('refuses a VM that a restore has filled while it was locked', async () => {
    const site = siteWith({ runs: false, config: { lock: 'create' }, tasks: ['qmdestroy'] });
    site.api.onUnlock = () => void site.api.guests[101]!.tasks!.unshift('qmrestore');
    await assert.rejects(providerOn(site).delete('', inputs), { message: /restored from a backup/ });
  });

  it('takes the variable of a teardown for the plan only in a destroy, and still checks whose VM it is', async () => {
    const env = { PROX_OPS_TEARDOWN: 'home' };
    await providerOn(siteWith({}), env, true).delete('', inputs);
    await assert.rejects(providerOn(siteWith({}), env).delete('', inputs), { message: /may hold data/ });
    const others = siteWith({ config: { tags: ownershipTag(OTHER_OWNER, 101) } });
    await assert.rejects(providerOn(others, env, true).delete('', inputs), { message: /other secrets/ });
  });

  it('gives up in a run only what its plan has named', async () => {
    const given = (id: number) =>
      providerOn(siteWith({}), runEnvironment({ update: { givenUp: { [id]: { holds: 'data' } } } }));
    await given(101).delete('', inputs);
    await assert.rejects(given(102).delete('', inputs), { message: /may hold data/ });
  });
});

describe('an update that writes our mark', () => {
  const update = { vmId: 101, name: 'w1', writesOwnershipTag: true };

  it('needs the proof of the machine', async () => {
    const unmarked = { config: { tags: 'prox-ops' } };
    await refuseForeignUpdate(update, [W1], siteWith(unmarked));
    for (const is of ['silent', 'of other CA'] as const)
      await assert.rejects(refuseForeignUpdate(update, [W1], siteWith(unmarked, is)), /VM 101 \(w1\) was not changed/);
  });

  it('takes the proof of a node for a template', async () => {
    const withTemplate = (is: MachineIs) => {
      const site = siteWith({ config: { tags: 'prox-ops' } }, is);
      site.api.guests[9000] = { config: { name: 'talos-a', template: 1 } };
      return refuseForeignUpdate({ vmId: 9000, name: 'talos-a', writesOwnershipTag: true }, [W1], site);
    };
    await withTemplate('ours');
    await assert.rejects(withTemplate('of other CA'), /VM 9000 .* was not changed/);
  });
});
