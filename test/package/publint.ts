import { publint } from 'publint';
import { formatMessage } from 'publint/utils';

/**
 * publint reports every `file:` dependency, and its command cannot leave out a rule. These two are folders of the tarball,
 * and life.test.ts shows that npm installs them.
 */
const PACKED = ['@prox-ops/operations', '@pulumiverse/talos'];

void publint({ level: 'warning' }).then(({ messages, pkg }) => {
  const problems = messages.filter(
    ({ code, path }) => !(code === 'LOCAL_DEPENDENCY' && PACKED.includes(path[1] ?? '')),
  );
  for (const problem of problems) console.error(formatMessage(problem, pkg));
  process.exitCode = problems.length > 0 ? 1 : 0;
});
