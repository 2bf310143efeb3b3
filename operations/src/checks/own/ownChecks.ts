import type { Settings } from '../../runtime/contract.js';
import type { Environment } from '../../runtime/runContext.js';
import type { Check } from '../../cluster/check.js';
import { checkCommand } from './command.js';
import { checkObjects } from './objects.js';

/** The checks of `rollout.checks`, in their order. Each id is its key in the stack file. */
export function ownChecks(
  { checks = [] }: Pick<Settings, 'checks'>,
  caller: { env: Environment; node?: string } = { env: process.env },
): Check[] {
  return checks.map((check, index) => {
    const { command, description, expr, kind } = check;
    const describe = (description ?? expr ?? `success of ${[command].flat().join(' ')}`).trim().replace(/\s+/g, ' ');
    return {
      id: `checks.${index}`,
      describe,
      how: command === undefined ? `Kubernetes: ${kind}` : 'a command of the stack file',
      run: (ctx) =>
        command === undefined
          ? checkObjects(ctx.session.kubernetes, check, describe)
          : checkCommand(ctx, command, describe, caller),
    };
  });
}
