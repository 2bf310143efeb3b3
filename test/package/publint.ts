import { type Message, publint } from 'publint';
import { formatMessage } from 'publint/utils';

/**
 * publint reports every `file:` dependency, and its command cannot leave out a rule. These two are folders of the tarball,
 * and life.test.ts shows that npm installs them.
 */
const PACKED = ['@prox-ops/operations', '@pulumiverse/talos'];

function isExpected(message: Message): boolean {
  if (message.code === 'LOCAL_DEPENDENCY') return PACKED.includes(message.path[1] ?? '');
  // npm links that folder into node_modules, so Node reads its `exports` as those of a package.
  return message.code === 'NESTED_PACKAGE_JSON_FIELD_IGNORED' && message.args.filePath === './operations/package.json';
}

void publint({ level: 'warning' }).then(({ messages, pkg }) => {
  const problems = messages.filter((message) => !isExpected(message));
  for (const problem of problems) console.error(formatMessage(problem, pkg));
  process.exitCode = problems.length > 0 ? 1 : 0;
});
