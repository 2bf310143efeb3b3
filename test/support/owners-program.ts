import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseDocument } from 'yaml';
import type { EngineLab } from './engine-lab';
import { REPOSITORY } from './stack-files';

export const [FIRST, WORKER, SECOND, SPARE] = ['k8s-ctrl-1', 'k8s-work-1', 'k8s-work-2', 'k8s-work-3'];

/** Lets the project run test/fixtures/ownersProgram.js. @param first code that runs before the program. */
export function writeProgram(engine: EngineLab, first = ''): void {
  const file = join(engine.project, 'Pulumi.yaml');
  const project = parseDocument(readFileSync(file, 'utf8'));
  project.set('main', 'program.js');
  writeFileSync(file, project.toString());
  const program = readFileSync(join(REPOSITORY, 'test/fixtures/ownersProgram.js'), 'utf8');
  writeFileSync(join(engine.project, 'program.js'), `${first}\n${program}`);
  engine.environment['PROX_OPS_TEST_LIBRARY'] = join(REPOSITORY, 'build/components');
}

/** The program has a resource for each name, which creates a file with that path. */
export function setFiles({ project }: EngineLab, files: Record<string, string>): void {
  writeFileSync(join(project, 'files.json'), JSON.stringify(files));
}

/** What the provider of the files has done since the last call. */
export function operations({ project }: EngineLab): string[] {
  const log = join(project, 'operations.log');
  const lines = readFileSync(log, 'utf8').split('\n').filter(Boolean);
  writeFileSync(log, '');
  return lines.sort();
}
