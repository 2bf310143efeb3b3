import { readdirSync, readFileSync } from 'node:fs';
import { runContext } from '@prox-ops/operations/runtime/contract/runContext';
import * as pulumi from '@pulumi/pulumi';
import { proxOps } from '@prox-ops/operations/runtime/findings/remedy';
import { readSavedText } from './reading/textFile';
import { mapping } from './reading/values';
import { yamlValue } from './reading/yaml';
import { savedAccess, savedTokenRemedy } from './run/savedAccess';
import { STACK_KEYS, type StackConfig } from './schema';
import { pastedToken, PROXMOX_TOKEN } from './values/secretKeys';
import { forThisRun, inRun } from './run/overrides';
import { ConfigError, Problem } from './problem';
import { validate } from './validate';
import { hasProxmox } from './nodes/metal';
import { isLost } from '@prox-ops/operations/runtime/files/fileProblems';

export interface LoadedStackFile {
  config: StackConfig;
  /** USER@REALM!ID=UUID */
  proxmoxToken: pulumi.Output<string>;
  /** Token for the repository in `prox-ops:gitops`. Undefined for a public one. */
  gitopsKey: pulumi.Output<string> | undefined;
}

/** Reads the stack's configuration. No other code does. @throws RunError with all problems. */
export function load(): LoadedStackFile {
  const source = new pulumi.Config('prox-ops');
  return withRunError(() => {
    const config = configFrom(rawConfig(source), pulumi.getRootDirectory());
    return {
      config,
      proxmoxToken: hasProxmox(config) ? proxmoxToken(source) : pulumi.secret(''),
      gitopsKey: gitopsKey(source, config),
    };
  });
}

/**
 * The same under Pulumi's mocks, which have no configuration. It reads the stack file in the working directory, except for the
 * sections that the test has set. It reads no credential, and decrypts nothing.
 */
export function loadForUnitTest(): LoadedStackFile {
  const files = readdirSync('.').filter((name) => /^Pulumi\..+\.yaml$/.test(name));
  const file = files.length === 1 ? files[0] : files.find((name) => name === `Pulumi.${pulumi.getStack()}.yaml`);
  const inFile = file === undefined ? {} : mapping(mapping(yamlValue(readFileSync(file, 'utf8'))).config);
  const raw = rawConfig(new pulumi.Config('prox-ops'), inFile);
  if (Object.keys(raw).length === 0)
    throw new pulumi.RunError(
      `${process.cwd()} has no Pulumi.${pulumi.getStack()}.yaml with a cluster. ` +
        "Run the test in the project's folder, and give setMocks the name of the cluster's stack.",
    );
  const config = withRunError(() => inRun(validate(raw, '.', { decrypted: true, runsSops: false }), runContext()));
  return { config, proxmoxToken: pulumi.secret('mock'), gitopsKey: pulumi.secret('mock') };
}

/** Turns a ConfigError into a RunError, which the engine prints without a stack trace. */
export function withRunError<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof ConfigError ? new pulumi.RunError(error.message) : error;
  }
}

/**
 * The configuration without credentials, and without patch files: Pulumi gives a policy pack no project directory.
 * Undefined for a stack without `prox-ops:` keys. @throws as `load`.
 */
export function loadConfig(): StackConfig | undefined {
  const raw = rawConfig(new pulumi.Config('prox-ops'));
  return Object.keys(raw).length === 0 ? undefined : withRunError(() => forThisRun(configFrom(raw)));
}

/** Everything that `loadConfig` reads, as text. The same text gives the same configuration. */
export function configSource(): string {
  return JSON.stringify([pulumi.runtime.allConfig(), runContext()]);
}

function rawConfig(source: pulumi.Config, defaults: Record<string, unknown> = {}): Record<string, unknown> {
  const raw: Record<string, unknown> = {};
  for (const key of STACK_KEYS) {
    const value = source.get(key) ?? defaults[`prox-ops:${key}`];
    if (value !== undefined) raw[key] = value;
  }
  return raw;
}

function configFrom(raw: Record<string, unknown>, directory?: string): StackConfig {
  return inRun(validate(raw, directory, { decrypted: true }), runContext());
}

function gitopsKey(source: pulumi.Config, { gitops }: StackConfig): pulumi.Output<string> | undefined {
  const key = source.getSecret('gitopsKey');
  if (key || gitops?.repository.startsWith('ssh:') !== true) return key;
  const expected = 'the private deploy key of the repository, set with `npx prox-ops secrets set gitopsKey FILE`';
  const sentence =
    'The cluster could not read the Git repository, because it uses ssh and there is no deploy key. ' +
    `Store the private key: ${proxOps('secrets set gitopsKey FILE')}`;
  throw new ConfigError([new Problem(['gitopsKey'], expected, 'none', sentence)]);
}

/** From the stack's secrets, from the variable that the Proxmox provider reads too, or else as `init` has saved it. */
function proxmoxToken(source: pulumi.Config): pulumi.Output<string> {
  const token = source.getSecret('proxmoxToken');
  if (token) return token.apply(pastedToken);
  const fromEnvironment = pastedToken(process.env.PROXMOX_VE_API_TOKEN ?? savedToken());
  if (PROXMOX_TOKEN.test(fromEnvironment)) return pulumi.secret(fromEnvironment);
  const problem =
    fromEnvironment === ''
      ? new Problem(
          ['proxmoxToken'],
          'this secret, or PROXMOX_VE_API_TOKEN in the environment',
          'neither',
          'There is no API token for Proxmox. ' +
            savedTokenRemedy(
              pulumi.getRootDirectory(),
              pulumi.getStack(),
              `Set PROXMOX_VE_API_TOKEN, or store the token: ${proxOps('secrets set proxmoxToken')}`,
            ),
        )
      : new Problem(['proxmoxToken'], 'USER@REALM!ID=SECRET in PROXMOX_VE_API_TOKEN', 'another form');
  throw new ConfigError([problem]);
}

function savedToken(): string {
  const { token } = savedAccess(pulumi.getRootDirectory(), pulumi.getStack());
  return isLost(token) ? '' : readSavedText(token, 'an API token').trim();
}
