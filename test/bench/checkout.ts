import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { REPOSITORY } from '../support/stack-files';
import { costOf } from './cost';
import { seconds } from './report';

/** Measures what a developer waits for. */
export async function checkout(): Promise<string> {
  const npm = async (...args: string[]): Promise<string> => {
    const options = { cwd: REPOSITORY, maxBuffer: Infinity };
    const { ms, cpu } = await costOf(() => promisify(execFile)('npm', args, options));
    return `npm ${args.join(' ')}: ${seconds(ms)}, and ${seconds(cpu)} of CPU time`;
  };
  return [await npm('start', '--', '--size', 'production'), await npm('test')].join('\n');
}
