import type { RunningCommand } from '@prox-ops/operations/runtime/contract/runContext';
import { shellWord } from '@prox-ops/operations/runtime/shellWord';

type Value = string | number | boolean | string[] | undefined;

/** What advice must repeat of a command. @param options as commander has parsed them. */
export function runningCommandOf(name: string, options: Record<string, Value>): RunningCommand {
  const flagsOf = (...keys: string[]): string[] => keys.flatMap((key) => flagFor(key, options[key]));
  const stackFlags = flagsOf(...Object.keys(options).filter((key) => key === 'stack' || key === 'cwd'));
  // The flags of an unattended run are those of its timer, and not what its owner would type.
  if (!['roll', 'plan'].includes(name) || options['unattended'] === true) return { name, stackFlags };
  const consentFlags = flagsOf(
    'strategy',
    'approveMajor',
    'set',
    'parallel',
    'suspendFlux',
    'skipBackup',
    'policyPack',
    'skipPolicies',
  );
  return { name, stackFlags, consentFlags, nodeFlags: flagsOf('nodes', 'replace', 'role', 'maxNodes') };
}

function flagFor(key: string, value: Value): string[] {
  const flag = `--${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
  if (value === undefined || typeof value === 'boolean') return value === true ? [flag] : [];
  if (!Array.isArray(value)) return [`${flag} ${shellWord(String(value))}`];
  const words = value.map(shellWord);
  return key === 'set' ? words.map((word) => `${flag} ${word}`) : [[flag, ...words].join(' ')];
}
