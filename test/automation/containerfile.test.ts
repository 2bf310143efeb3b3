import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { validate, ValidationSeverity, type ValidatorSettings } from 'dockerfile-utils';
import { REPOSITORY } from '../support/stack-files';

const STRICT: ValidatorSettings = {
  deprecatedMaintainer: ValidationSeverity.ERROR,
  directiveCasing: ValidationSeverity.ERROR,
  emptyContinuationLine: ValidationSeverity.ERROR,
  instructionCasing: ValidationSeverity.ERROR,
  instructionCmdMultiple: ValidationSeverity.ERROR,
  instructionEntrypointMultiple: ValidationSeverity.ERROR,
  instructionHealthcheckMultiple: ValidationSeverity.ERROR,
  instructionJSONInSingleQuotes: ValidationSeverity.ERROR,
  instructionWorkdirRelative: ValidationSeverity.ERROR,
};

const text = (file: string) => readFileSync(join(REPOSITORY, file), 'utf8');

describe('Containerfile', () => {
  const content = text('Containerfile');
  const stages = content.split(/^(?=FROM )/m).slice(1);

  it('passes the linter', () => {
    assert.deepEqual(validate(content, STRICT), []);
  });

  it('pins the base of each stage by tag and digest', () => {
    const pinned = stages.map((stage) => /^FROM \S+:[\w.-]+@sha256:[0-9a-f]{64} AS (\S+)/.exec(stage)?.[1]);
    assert.deepEqual(pinned.sort(), ['build', 'driver', 'runner']);
  });

  it('ends each image as a numeric user other than root, which runAsNonRoot needs', () => {
    for (const image of stages.slice(1))
      assert.match(image.match(/^USER .*/gm)?.at(-1) ?? '', /^USER [1-9]\d*:[1-9]\d*$/);
  });

  it('has no ADD, no credential and no extra rights', () => {
    assert.doesNotMatch(content, /^ADD |^(ARG|ENV) .*(TOKEN|PASSWORD|PASSPHRASE|SECRET|KEY)/m);
    assert.doesNotMatch(stages.join(''), /--privileged|chmod.*777|\bsudo\b/);
  });

  it('is built by the same script as in CI, without stack files or outside build results', () => {
    for (const file of ['Containerfile', '.ci/run']) assert.match(text(file), /^(RUN )?bash \.ci\/install /m, file);
    const ignored = text('.containerignore').split('\n');
    const built = text('.gitignore').trimEnd().split('\n');
    const results = built
      .map((path) => path.replace(/\/$/, ''))
      .map((path) => (path.startsWith('/') ? path.slice(1) : `**/${path}`));
    for (const path of ['Pulumi.*.yaml', '.git', ...results]) assert.ok(ignored.includes(path), path);
  });
});
