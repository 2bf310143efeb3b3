import { z } from 'zod';
import { form } from './scalars';

/** 64-bit types that Proxmox and its Pulumi provider both know. */
const MODELS = [
  ...['host', 'max', 'x86-64-v2', 'x86-64-v2-AES', 'x86-64-v3', 'x86-64-v4', 'kvm64', 'qemu64'],
  ...['Conroe', 'Penryn', 'core2duo', 'Nehalem', 'Nehalem-IBRS', 'Westmere', 'Westmere-IBRS'],
  ...['SandyBridge', 'SandyBridge-IBRS', 'IvyBridge', 'IvyBridge-IBRS'],
  ...['Haswell', 'Haswell-IBRS', 'Haswell-noTSX', 'Haswell-noTSX-IBRS'],
  ...['Broadwell', 'Broadwell-IBRS', 'Broadwell-noTSX', 'Broadwell-noTSX-IBRS', 'KnightsMill'],
  ...['Skylake-Client', 'Skylake-Client-IBRS', 'Skylake-Client-noTSX-IBRS', 'Skylake-Client-v4'],
  ...['Skylake-Server', 'Skylake-Server-IBRS', 'Skylake-Server-noTSX-IBRS', 'Skylake-Server-v4', 'Skylake-Server-v5'],
  ...['Cascadelake-Server', 'Cascadelake-Server-noTSX', 'Cascadelake-Server-v2', 'Cascadelake-Server-v4'],
  ...['Cascadelake-Server-v5', 'Cooperlake', 'Cooperlake-v2', 'Icelake-Server', 'Icelake-Server-noTSX'],
  ...['Icelake-Server-v3', 'Icelake-Server-v4', 'Icelake-Server-v5', 'Icelake-Server-v6', 'SapphireRapids'],
  ...['Opteron_G1', 'Opteron_G2', 'Opteron_G3', 'Opteron_G4', 'Opteron_G5', 'phenom'],
  ...['EPYC', 'EPYC-IBPB', 'EPYC-v3', 'EPYC-v4', 'EPYC-Rome', 'EPYC-Rome-v2', 'EPYC-Rome-v3', 'EPYC-Rome-v4'],
  ...['EPYC-Milan', 'EPYC-Genoa'],
] as const;

const EXPECTED = 'a CPU type of Proxmox (like host, x86-64-v3 or EPYC-Rome) or custom-NAME';

export const cpuType = z.union([z.enum(MODELS), form(/^custom-[\w.-]+$/, EXPECTED)], { error: `expected ${EXPECTED}` });
