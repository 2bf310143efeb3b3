import { readdirSync, readFileSync, statSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { clientOf } from '../../lab/cli/context';
import { processStart } from '../../lab/daemon/alive';
import type { RealLab } from './harness';

/** What Talos sets at its start. */
const SETTINGS = [
  'kernel/panic',
  'kernel/pid_max',
  'vm/overcommit_memory',
  'fs/inotify/max_user_instances',
  'fs/aio-max-nr',
];

/** What a lab must not change. */
export function hostState() {
  return {
    settings: SETTINGS.map((name) => readFileSync(`/proc/sys/${name}`, 'utf8')),
    mounts: readFileSync('/proc/self/mounts', 'utf8'),
    links: Object.keys(networkInterfaces()),
  };
}

/** All processes of the lab's machines, as the host sees them. */
export function processesOf(lab: RealLab) {
  const cgroup = `/prox-ops-lab-${clientOf(lab.target).record.pid}/`;
  return readdirSync('/proc').flatMap((pid) => {
    try {
      const read = (file: string) => readFileSync(`/proc/${pid}/${file}`, 'utf8');
      if (!read('cgroup').includes(cgroup)) return [];
      return [
        {
          pid: Number(pid),
          start: processStart(Number(pid)) ?? '',
          uid: statSync(`/proc/${pid}`).uid,
          command: read('cmdline'),
        },
      ];
    } catch {
      return [];
    }
  });
}
