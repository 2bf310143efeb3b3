import { SystemDisk } from '../../lab/talos/disk';
import { clusterVms } from './engine-cluster';
import type { EngineLab } from './engine-lab';

/** The nodes whose stored machine configuration contains the text. */
export function nodesWith(engine: EngineLab, text: string): string[] {
  const has = (vmid: number): boolean => {
    const hardware = engine.lab.parts.proxmox.hardware(vmid);
    return (hardware && SystemDisk.of(hardware)?.configuration)?.includes(text) === true;
  };
  return clusterVms(engine).flatMap(({ name, vmid, template }) => (!template && has(vmid) ? name : []));
}

/** How many updates the engine has made in the stack. */
export async function updateCount(engine: EngineLab): Promise<number> {
  return (JSON.parse(await engine.pulumiSucceeds('stack', 'history', '--json', '--page-size', '99')) as []).length;
}
