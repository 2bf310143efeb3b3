import assert from 'node:assert/strict';
import { ProxmoxError } from '@prox-ops/operations/clients/proxmox/client';
import { TalosError } from '@prox-ops/operations/clients/talos';
import type { Session } from '../../../driver/rollout/common/run';
import type { Ports } from '../../simulation/ports';
import { product } from '../../simulation/product';
import { Scenario } from '../../simulation/scenario';
import type { Run } from '../../simulation/site';
import { rollWith } from '../../simulation/flags';

const { rollBackOnRequest } = product('build/driver/rollout/commands/requestedRollback');
const { abortRollout } = product('build/driver/rollout/methods/nodesInProgress');

const confirm = (): Promise<boolean> => Promise.resolve(true);
const silentTalos = (): Promise<never> => Promise.reject(new TalosError('unreachable', 'no answer'));
const silentProxmox = (): Promise<never> => Promise.reject(new ProxmoxError('no answer'));

type Fault = (ports: Ports) => object;

describe('a read that fails while a node is Ready', () => {
  let site: Scenario;

  beforeEach(async () => {
    site = await Scenario.start({ nodes: ['w1'] });
  });

  function start(fault: Fault, command: (run: Session) => Promise<unknown>): Run {
    return site['run']('laptop', 'roll', async (run) => {
      const { ports } = run.stack as unknown as { ports: Ports };
      Object.assign(ports, fault(ports));
      return `exit code ${String(await command(run))}`;
    });
  }
  const replace = (run: Session): Promise<unknown> => rollWith(run, { nodes: ['w1'] });

  it('blocks its replacement, until the owner accepts that', async () => {
    const fault: Fault = ({ proxmox }) => ({ proxmox: () => Object.assign(proxmox('', ''), { vm: silentProxmox }) });
    await site.expect(/exit code 2|blocker/, start(fault, replace));
    const blockers = site.events.flatMap((event) => (event.type === 'preflight' ? event.blockers : []));
    assert.deepEqual([...new Set(blockers.map(({ code }) => code))], ['check-unanswered']);
    assert.deepEqual(site.phasesOf('w1'), []);
    site.file.edit('strategy:', "acceptMissing: ['w1:answers'], strategy:");
    await site.expect(0, start(fault, replace));
  });

  it('does not skip the checks of the Proxmox token', async () => {
    await site.expect(
      /Proxmox/,
      start(() => ({ readTokenAccess: silentProxmox }), replace),
    );
    assert.deepEqual(site.phasesOf('w1'), []);
  });

  it('does not make abort say that nothing is left', async () => {
    const fault: Fault = ({ deps }) => ({ deps: { ...deps, connect: silentTalos } });
    await site.expect(/lease could not be read/, start(fault, abortRollout));
  });

  it('does not stop abort after a killed first build, which has no lease', async () => {
    site.backend.entries = [];
    const fault: Fault = ({ deps }) => ({ deps: { ...deps, connect: silentTalos } });
    await site.expect(
      0,
      start(fault, (run) => abortRollout(run).then(() => 0)),
    );
  });

  it('does not let rollback guess what the node runs', async () => {
    await site.expect(0, site.roll());
    const fault: Fault = ({ deps }) => {
      const connect: typeof deps.connect = async (...args) => {
        const session = await deps.connect(...args);
        return { ...session, talos: { ...session.talos, version: silentTalos } };
      };
      return { deps: { ...deps, connect } };
    };
    await site.expect(
      /which release it runs/,
      start(fault, (run) => rollBackOnRequest(run, 'w1', confirm)),
    );
  });
});
