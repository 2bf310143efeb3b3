import { type Message, publint } from 'publint';
import { formatMessage } from 'publint/utils';
import { bundleDependencies } from '../../package.json';

/**
 * publint reports every `file:` dependency, and its command cannot leave out a rule. These are folders of the tarball,
 * and life.test.ts shows that npm installs them.
 */
const PACKED = ['@prox-ops/operations', ...bundleDependencies];

function isExpected(message: Message): boolean {
  return message.code === 'LOCAL_DEPENDENCY' && PACKED.includes(message.path[1] ?? '');
}

void publint({ level: 'warning' }).then(({ messages, pkg }) => {
  const problems = messages.filter((message) => !isExpected(message));
  for (const problem of problems) console.error(formatMessage(problem, pkg));
  process.exitCode = problems.length > 0 ? 1 : 0;
});
