import type { ConfigMap } from '@pulumi/pulumi/automation';
import { secrets, type SecretFilter } from '../../run/secretFilter';

/** A receiver of notifications. Its URL is a secret: anyone who has it can post. */
export interface NotificationTarget {
  kind: 'discord' | 'slack' | 'ntfy' | 'webhook';
  url: string;
}

/** The secret and the environment variable of each target. The variable has priority. */
const SOURCES = [
  { kind: 'discord', key: 'prox-ops:discordWebhook', variable: 'PROX_OPS_DISCORD_WEBHOOK' },
  { kind: 'slack', key: 'prox-ops:slackWebhook', variable: 'PROX_OPS_SLACK_WEBHOOK' },
  { kind: 'ntfy', key: 'prox-ops:ntfyTopic', variable: 'PROX_OPS_NTFY_TOPIC' },
  { kind: 'webhook', key: 'prox-ops:webhook', variable: 'PROX_OPS_WEBHOOK' },
] as const;

export const TARGET_KINDS = SOURCES.map(({ kind }) => kind);
export const TARGET_VARIABLES = SOURCES.map(({ variable }) => variable);

/**
 * Reads the targets from the stack and the environment. Invalid ones are returned as problems and skipped, because
 * notifications must never fail a run.
 */
export function targetsFrom(
  config: ConfigMap,
  environment: Readonly<Record<string, string | undefined>> = process.env,
  filter: SecretFilter = secrets,
): { targets: NotificationTarget[]; problems: string[] } {
  const targets: NotificationTarget[] = [];
  const problems: string[] = [];
  for (const { kind, key, variable } of SOURCES) {
    const given = environment[variable] ?? '';
    const configured = config[key];
    const url = given === '' ? (configured?.value ?? '') : given;
    if (url === '') continue;
    filter.addUrl(url);
    const problem =
      given === '' && configured?.secret !== true
        ? `${key}: expected a secret, found plain text in the stack file; set it with: npx prox-ops secrets set ${key.replace('prox-ops:', '')}`
        : urlProblem(url, kind, given === '' ? key : variable);
    if (problem === undefined) targets.push({ kind, url });
    else problems.push(problem);
  }
  return { targets, problems };
}

/** Plain HTTP is only allowed on this machine: the URL is a credential. */
function urlProblem(url: string, kind: NotificationTarget['kind'], name: string): string | undefined {
  const expected = `${name}: expected an https:// address`;
  if (!URL.canParse(url)) return `${expected}, found an invalid URL`;
  const { protocol, hostname, pathname } = new URL(url);
  if (kind === 'ntfy' && !/\/[\w-]{1,64}\/?$/.test(pathname))
    return `${expected} that ends with a topic (letters, digits and _-), found another one`;
  const local = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
  if (protocol === 'https:' || (protocol === 'http:' && local)) return undefined;
  return `${expected}, found ${protocol}//`;
}
