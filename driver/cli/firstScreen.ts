import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import type { Command } from 'commander';
import { closest, distance } from 'fastest-levenshtein';

/* What a user sees who has typed no command, or one that does not exist. */

type Entry = readonly [words: string, purpose: string];

export const FIRST_COMMANDS: Record<string, readonly Entry[]> = {
  'To begin': [
    ['init', 'describe a new cluster; then build it with up'],
    ['inspect', 'see what an upgrade of your Talos cluster would cost'],
    ['adopt', 'take over that cluster, without a restart'],
  ],
  'Every day': [
    ['status', 'show whether the cluster runs, and what to do next'],
    ['release VERSION', 'choose the Talos release; versions lists them'],
    ['plan', 'show what roll would do, and what blocks it'],
    ['roll', 'restart, upgrade or replace nodes, one by one'],
    ['up', 'apply settings that need no drain'],
    ['backup FILE', 'save what controls the cluster, encrypted'],
    ['host drain HOST', 'empty a Proxmox host for its reboot'],
    ['shutdown', 'stop the whole cluster in order; start brings it back'],
  ],
};

export function firstScreen(): string {
  const sections = Object.entries(FIRST_COMMANDS).map(([title, entries]) =>
    [`${title}:`, ...entries.map(([words, purpose]) => `  ${words.padEnd(17)} ${purpose}`)].join('\n'),
  );
  return [
    'prox-ops builds a Talos Kubernetes cluster on Proxmox VE, and changes its nodes\none by one. Usage: npx prox-ops COMMAND',
    ...sections,
    `All commands: npx prox-ops --help\nOptions of one: npx prox-ops COMMAND --help\nThe manual is in ${packagePath('docs')}. Begin with tutorial.md or adopt.md.`,
  ].join('\n\n');
}

/** What other tools call our commands. */
const OTHER_NAMES: Record<string, string> = {
  update: 'roll',
  upgrade: 'roll',
  resume: 'roll',
  apply: 'up',
  create: 'init',
  install: 'init',
  import: 'adopt',
  preview: 'plan',
  diff: 'plan',
  restart: 'reboot',
  stop: 'shutdown',
  drain: 'host drain',
  logs: 'report',
};

export function unknownCommandText(program: Command, typed: string): string {
  const meanings = new Map([
    ...program.commands.map((command) => [command.name(), command.name()] as const),
    ...Object.entries(OTHER_NAMES),
  ]);
  const word = typed.toLowerCase();
  const best = closest(word, [...meanings.keys()]);
  const guess = distance(word, best) <= Math.min(2, word.length / 2) ? ` Did you mean '${meanings.get(best)}'?` : '';
  return `There is no command '${typed}'.${guess} To list all commands: npx prox-ops --help`;
}
