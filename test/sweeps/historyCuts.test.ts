import assert from 'node:assert/strict';
import { BadDay } from '../simulation/histories/badDays/badDay';
import { CUTS } from '../simulation/histories/badDays/cuts';

type Cluster = Parameters<typeof BadDay.start>[0];

/** Between them, they create and delete nodes, templates, holders and the copy of a template's disk. */
const RUNS: Record<string, { cluster?: Cluster; edits?: Record<string, unknown>; writes: number }> = {
  'replaces a worker': { writes: 9 },
  'replaces a worker on Ceph': { cluster: { system: 'ceph' }, writes: 17 },
  'replaces a worker that owns its data disk': { cluster: { adopted: 'Terraform' }, writes: 12 },
  'adds a worker on a host without a template': {
    edits: { 'nodes.w4': { role: 'worker', vmId: 114, host: 'frey', address: '127.251.0.14' } },
    writes: 13,
  },
};

describe('a simulated run that is cut after one of its writes to Proxmox', () => {
  for (const [name, { cluster, edits, writes }] of Object.entries(RUNS))
    for (const what of CUTS)
      it(`leaves advice that leads to a whole cluster, if it ${name} and loses its ${what}`, async () => {
        const failures: string[] = [];
        let write = 1;
        for (; ; write++) {
          const day = await BadDay.start(cluster);
          if (edits) day.edit(edits);
          if (!(await day.cutRun({ what, write, ...(!edits && { replaces: 'worker' }) }))) break;
          await day.followAdvice().catch((error: Error) => failures.push(`after write ${write}: ${error.message}`));
        }
        assert.deepEqual(failures, []);
        assert.ok(write > writes, `the run had only ${write - 1} writes`);
      });
});
