import { documentsOf } from '@prox-ops/operations/talosForm/documents';
import { mainDocument } from '@prox-ops/operations/talosForm/mainDocument';
import { memoize } from 'es-toolkit/function/memoize';

/** The fields of a Talos machine configuration that policies read. */
export interface MachineConfig {
  machine?: {
    install?: { image?: string };
    kubelet?: { image?: string };
    network?: { interfaces?: { interface?: string; dummy?: boolean; addresses?: string[] }[] };
  };
}

/** The main document, with the settings of newer documents in it. Each text is parsed once, because several policies read it. */
export const parseMachineConfig = memoize((text: string): MachineConfig => mainDocument(documentsOf(text)));

/** Interface addresses in the inputs of a machine configuration, without their prefix. */
export function configuredAddresses(props: Record<string, unknown>, { loopbacks = true } = {}): string[] {
  const text = props.machineConfigurationInput as string | undefined;
  if (text === undefined) return [];
  const interfaces = parseMachineConfig(text).machine?.network?.interfaces ?? [];
  return interfaces
    .filter((link) => loopbacks || !(link.dummy === true || link.interface === 'lo'))
    .flatMap(({ addresses }) => addresses ?? [])
    .map((address) => address.split('/')[0] ?? '');
}
