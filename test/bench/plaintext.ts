import Table from 'cli-table3';
import { UNKNOWN } from '../../operations/src/lifecycle/diff';
import { secretIn } from '../../policies/support/secretScan';
import config from '../../policies/config.json';
import { EngineLab } from '../support/engine-lab';
import { production } from '../support/stack-files';

const BASE = 120;
/** Bits per character: the policy's threshold, then stricter ones to show the margin. */
const ENTROPIES = [config['no-plaintext-secrets'].entropy, 4, 3.5, 3];

interface Text {
  path: string;
  key: string;
  value: string;
}

interface Preview {
  steps: { newState?: { type: string; inputs?: unknown } }[];
}

/**
 * Counts false alarms of no-plaintext-secrets in all plain-text values of the production cluster. None of them is a secret.
 */
export async function plaintext(): Promise<string> {
  const engine = await EngineLab.start({ base: BASE, nodes: Object.keys(production().nodes) });
  try {
    const init = await engine.pulumi(['stack', 'init', 'lab']);
    if (init.code !== 0) throw new Error(init.output);
    const { code, stdout, output } = await engine.pulumi(['preview', '--json']);
    if (code !== 0) throw new Error(output);
    const { steps } = JSON.parse(stdout) as Preview;
    return report(steps.flatMap(({ newState }) => texts(newState?.inputs, newState?.type ?? '')));
  } finally {
    await engine.close();
  }
}

function report(all: Text[]): string {
  const checked = all.filter(({ value }) => value !== SECRET && !value.includes(UNKNOWN));
  const table = new Table({ style: { head: [], border: [] }, head: ['entropy', 'texts checked', 'alarms', 'rate'] });
  for (const entropy of ENTROPIES) {
    const alarms = checked.filter(
      (text) => secretIn(text, { ...config['no-plaintext-secrets'], entropy }) !== undefined,
    );
    const rate = `${((100 * alarms.length) / checked.length).toFixed(2)} %`;
    table.push([entropy, checked.length, alarms.length, rate]);
  }
  const secrets = all.filter(({ value }) => value === SECRET).length;
  return `${table.toString()}\n${secrets} texts are marked as secrets, ${all.length - checked.length - secrets} are not known before the update.`;
}

/** What the engine shows instead of a secret. */
const SECRET = '[secret]';

function texts(value: unknown, path: string, key = ''): Text[] {
  if (typeof value === 'string') return [{ path, key, value }];
  if (Array.isArray(value)) return value.flatMap((inner, index) => texts(inner, `${path}[${index}]`, key));
  if (value === null || typeof value !== 'object') return [];
  return Object.entries(value).flatMap(([name, inner]) => texts(inner, `${path}.${name}`, name));
}
