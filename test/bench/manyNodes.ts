import { execFile } from 'node:child_process';
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { stringify } from 'yaml';
import { REPOSITORY } from '../support/stack-files';
import { cheapest, type Cost } from './cost';
import { ratioTable, seconds } from './report';

const [FEW, MANY, ON_EACH_HOST] = [150, 1500, 30];

/** Compares `config check` of a very large stack file with that of a large one. */
export async function manyNodes(): Promise<string> {
  const [few, many] = [await costOfCheck(FEW), await costOfCheck(MANY)];
  return ratioTable(`${FEW} nodes`, seconds, [
    { what: `config check, CPU time for ${MANY} nodes`, value: many.cpu, against: few.cpu, goal: 10 },
  ]);
}

async function costOfCheck(size: number): Promise<Cost> {
  const folder = mkdtempSync(join(tmpdir(), 'prox-ops-bench-'));
  try {
    copyFileSync(join(REPOSITORY, 'Pulumi.yaml'), join(folder, 'Pulumi.yaml'));
    writeFileSync(join(folder, 'Pulumi.many.yaml'), stackFile(size));
    const args = [join(REPOSITORY, 'driver/bin/prox-ops.js'), 'config', 'check', '--stack', 'many', '-C', folder];
    return await cheapest(2, () => promisify(execFile)(process.execPath, args, { maxBuffer: Infinity }));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function stackFile(size: number): string {
  const hosts = Array.from({ length: size / ON_EACH_HOST }, (_, index) => `h${index}`);
  const node = (index: number): object => ({
    role: index < 3 ? 'controlplane' : 'worker',
    vmId: 1000 + index,
    host: hosts[index % hosts.length],
    address: `198.18.${1 + Math.floor(index / 250)}.${1 + (index % 250)}`,
  });
  const hardware = { cores: 2, memory: 4096, disk: 40 };
  const sections = {
    cluster: {
      ...{ name: 'many', vip: '198.18.0.9', subnet: '198.18.0.0/16', gateway: '198.18.0.1' },
      ...{ nameservers: ['198.18.0.1'], podSubnets: ['10.0.0.0/8'], serviceSubnets: ['172.20.0.0/16'] },
    },
    proxmox: {
      endpoint: 'https://198.18.0.2:8006',
      hosts: hosts.map((name) => ({ name, memory: 655360, cores: 160, bridges: ['vmbr0'], storages: ['local'] })),
      ...{ bridge: 'vmbr0', storage: 'local', dataStorage: 'local', imageStorage: 'local' },
      templateIds: { a: 90000, b: 95000 },
    },
    talos: { extensions: { standard: ['siderolabs/qemu-guest-agent'], gpu: [] } },
    releases: { active: 'a', a: { talos: 'v1.13.9', kubernetes: 'v1.36.3' } },
    roles: { controlplane: hardware, worker: hardware },
    nodes: Object.fromEntries(Array.from({ length: size }, (_, index) => [`n${index}`, node(index)])),
  };
  const config = Object.fromEntries(Object.entries(sections).map(([key, value]) => [`prox-ops:${key}`, value]));
  return stringify({ config }, { aliasDuplicateObjects: false });
}
