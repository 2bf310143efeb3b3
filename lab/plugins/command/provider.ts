import { spawn } from 'node:child_process';
import { PlannedResource } from '../protocol/planned-resource.js';
import type { Provider, ProviderFunction, Resource } from '../protocol/provider.js';
import { text } from '../protocol/read-value.js';
import type { PropertyMap } from '../protocol/values.js';

/** States of format 1 have such resources, without a command for their deletion. They are only read and deleted. */
class StoredCommand extends PlannedResource {
  protected make(): Promise<never> {
    return Promise.reject(new Error('the lab does not run the command of a command:local:Command'));
  }

  protected change(): Promise<never> {
    return this.make();
  }
}

/** The command provider with `local.run`, which is all that prox-ops uses. */
export class CommandProvider implements Provider {
  readonly name = 'command';
  readonly version = '1.2.1';

  configure(): void {}

  resource(type: string): Resource | undefined {
    return type === 'command:local:Command' ? new StoredCommand({}) : undefined;
  }

  function(token: string): ProviderFunction | undefined {
    return token === 'command:local:run' ? run : undefined;
  }
}

/** @returns the arguments, and what the command printed. @throws Error with the exit status, the command and its output. */
function run(args: PropertyMap): Promise<PropertyMap> {
  const command = text(args['command']);
  const child = spawn('/bin/sh', ['-c', command]);
  const printed = { stdout: '', stderr: '', both: '' };
  for (const name of ['stdout', 'stderr'] as const)
    child[name].setEncoding('utf8').on('data', (chunk: string) => {
      printed[name] += chunk;
      printed.both += chunk;
    });
  child.stdin.on('error', () => undefined);
  child.stdin.end(text(args['stdin']));
  return new Promise((resolve, reject) => {
    const fail = (reason: string): void =>
      reject(new Error(`${reason}: running ${JSON.stringify(command)}:\n${printed.both}`));
    child.on('error', (error) => fail(error.message));
    child.on('close', (code, signal) => {
      if (code === 0)
        resolve({ ...args, stdout: printed.stdout.replace(/\n$/, ''), stderr: printed.stderr.replace(/\n$/, '') });
      else fail(signal === null ? `exit status ${code}` : `signal: ${signal}`);
    });
  });
}
