import { writeFileSync } from 'node:fs';
import { REPOSITORY } from '../../support/stack-files';
import { isFrozen, LIST, listed, surfaceOf } from './surface';

// Adds the surface of a checkout to the list; by default that of this one. It never removes an entry.
const entries = new Set([
  ...listed(),
  ...[...surfaceOf(process.argv[2] ?? REPOSITORY)].filter((entry) => !isFrozen(entry)),
]);
writeFileSync(LIST, `${[...entries].sort().join('\n')}\n`);
