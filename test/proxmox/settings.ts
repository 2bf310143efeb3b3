import { isIPv4 } from 'node:net';
import { originOf } from '../../driver/features/init/access';

/** The Proxmox to test, and what the suite may use there. */
export interface Settings {
  endpoint: string;
  token: string;
  fingerprint: string | undefined;
  ids: { first: number; last: number };
  /** The first of three: the VIP, the control plane and the worker. */
  address: string;
  storage: string | undefined;
  imageFactory: string;
  /** The steps that need no question. */
  allowed: string[];
  /** For the commands. It has nothing that leads to another cluster. */
  environment: NodeJS.ProcessEnv;
}

/** Two nodes, and two slots of templates on two hosts. */
const FEWEST_IDS = 10;
const OF_A_CLUSTER = /^(PULUMI_(STACK|BACKEND_URL|CONFIG)|PROXMOX_VE_|PROX_OPS_|KUBECONFIG$|TALOSCONFIG$|CI$)/;
const OF_TOOLS = /^PROX_OPS_(CACHE|TALOSCTL|TOOLS_|PLUGIN|DEBUG)/;

/** @throws Error with the variable that is wrong. */
export function readSettings(variables: NodeJS.ProcessEnv): Settings {
  const given = (name: string): string | undefined => variables[`PROX_OPS_TEST_${name}`] || undefined;
  const wrong = (name: string, expected: string): never => {
    throw new Error(`PROX_OPS_TEST_${name}: expected ${expected}, found '${given(name) ?? ''}'.`);
  };
  const [, first = 0, last = 0] = (/^(\d{3,6})-(\d{3,6})$/.exec(given('IDS') ?? '') ?? []).map(Number);
  if (first < 100 || last - first + 1 < FEWEST_IDS) wrong('IDS', `at least ${FEWEST_IDS} free VM ids, like 7000-7009`);
  const address = given('ADDRESS') ?? '';
  if (!isIPv4(address)) wrong('ADDRESS', 'the first of three free addresses, like 192.168.1.240');
  const kept = Object.entries(variables).filter(([name]) => !OF_A_CLUSTER.test(name) || OF_TOOLS.test(name));
  return {
    endpoint: originOf(given('ENDPOINT') ?? ''),
    token: given('TOKEN') ?? wrong('TOKEN', 'an API token, as USER@REALM!ID=SECRET'),
    fingerprint: given('FINGERPRINT'),
    ids: { first, last },
    address,
    storage: given('STORAGE'),
    imageFactory: given('IMAGE_FACTORY') ?? 'https://factory.talos.dev',
    allowed: given('ALLOW')?.split(',') ?? [],
    environment: Object.fromEntries(kept),
  };
}
