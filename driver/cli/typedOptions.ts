import { InvalidArgumentError, type Command } from 'commander';
import { amountIn, wordAmong } from '../../config/reading/typed';

/** Lets each choice of each command be spelled as in the stack file: `--role Control-Plane`. */
export function acceptSpellings(command: Command): void {
  for (const input of [...command.options, ...command.registeredArguments]) {
    const { argChoices } = input;
    const parse = input.parseArg?.bind(input);
    if (argChoices && parse) input.parseArg = (typed, before) => parse(wordAmong(typed, argChoices) ?? typed, before);
  }
  command.commands.forEach(acceptSpellings);
}

/** `600` or `10m`. */
export function seconds(text: string): number {
  const value = amountIn('seconds', text) ?? Number(text);
  if (!Number.isInteger(value) || value < 1)
    throw new InvalidArgumentError('It must be a number of seconds, or a duration like 10m.');
  return value;
}
