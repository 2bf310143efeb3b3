import { parseAllDocuments } from 'yaml';

/** The fields of a Talos machine configuration that policies read. */
export interface MachineConfig {
  machine?: {
    install?: { image?: string };
    kubelet?: { image?: string };
    network?: { interfaces?: { interface?: string; dummy?: boolean; addresses?: string[] }[] };
  };
}

const known = new Map<string, MachineConfig>();

/** Parses each text once, because several policies read it. */
export function parseMachineConfig(text: string): MachineConfig {
  const config = known.get(text) ?? withMachine(text);
  known.set(text, config);
  return config;
}

/** The first document with a `machine` section. Talos allows documents of other kinds in the same file. */
function withMachine(text: string): MachineConfig {
  for (const document of parseAllDocuments(text)) {
    if ('empty' in document) continue;
    const value = document.toJS() as MachineConfig | null;
    if (value?.machine) return value;
  }
  return {};
}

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
