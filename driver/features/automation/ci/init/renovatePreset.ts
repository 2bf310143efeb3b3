import { BOT_EMAIL } from './planWorkflow';
import type { RepositoryFacts } from './facts';

export const PRESET = '.github/prox-ops-renovate.json5';

/**
 * Rules for the releases in the stack file. A preset passes all its options to the configuration that extends it, so this one
 * sets nothing that changes other updates.
 */
export function renovatePreset({ stackFile }: RepositoryFacts, workflows: string[]): string {
  const ours = { matchFileNames: [stackFile], matchManagers: ['custom.jsonata'] };
  const manager = (key: string, depName: string, datasource: string, packageName: string): object => ({
    customType: 'jsonata',
    description: `${depName} in the active slot`,
    fileFormat: 'yaml',
    managerFilePatterns: [stackFile],
    matchStrings: [`config.\`prox-ops:releases\`.{ "currentValue": $lookup($, active).${key} }`],
    depNameTemplate: depName,
    packageNameTemplate: packageName,
    datasourceTemplate: datasource,
    versioningTemplate: 'semver',
  });
  const preset = {
    $schema: 'https://docs.renovatebot.com/renovate-schema.json',
    description: 'Talos and Kubernetes releases for prox-ops',
    gitIgnoredAuthors: [BOT_EMAIL],
    customManagers: [
      manager('talos', 'Talos', 'github-releases', 'siderolabs/talos'),
      manager('kubernetes', 'Kubernetes', 'docker', 'ghcr.io/siderolabs/kubelet'),
    ],
    packageRules: [
      {
        description:
          'A merge changes nodes. No minor release may be skipped, and each starts from the newest stack file',
        ...ours,
        automerge: false,
        pinDigests: false,
        separateMinorPatch: true,
        separateMultipleMinor: true,
        separateMultipleMajor: true,
        rebaseWhen: 'behind-base-branch',
      },
      {
        description: 'The images of a release follow its announcement',
        ...ours,
        matchDepNames: ['Talos'],
        minimumReleaseAge: '12 hours',
        addLabels: ['talos'],
      },
      {
        description: 'The registry has no release times, so with a minimum age every release would stay pending',
        ...ours,
        matchDepNames: ['Kubernetes'],
        minimumReleaseAge: null,
        addLabels: ['kubernetes'],
      },
      { ...ours, matchUpdateTypes: ['patch'], addLabels: ['upgrade/in-place'] },
      { ...ours, matchUpdateTypes: ['minor', 'major'], addLabels: ['upgrade/replace'] },
      { ...ours, matchUpdateTypes: ['major'], dependencyDashboardApproval: true, addLabels: ['needs-approval'] },
      { description: '`prox-ops ci init` updates these', matchFileNames: workflows, enabled: false },
    ],
  };
  return `${JSON.stringify(preset, null, 2)}\n`;
}

/** The entry for `extends` in the configuration of the repository. */
export function presetName({ repository = 'OWNER/REPOSITORY' }: RepositoryFacts): string {
  return `local>${repository}//${PRESET}`;
}
