import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { validate, ValidationSeverity, type ValidatorSettings } from 'dockerfile-utils';
import { cloneFiles, COMPILED, CREDENTIALS, installedPaths, isInContext, matches } from '../image/files';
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

  it('is built by the same script as in CI', () => {
    for (const file of ['Containerfile', '.ci/run']) assert.match(text(file), /^(RUN )?bash \.ci\/install /m, file);
  });

  it('has one ignore file, which both Docker and Podman read', () => {
    const found = readdirSync(REPOSITORY).filter((name) => /\.(docker|container)ignore$/.test(name));
    assert.deepEqual(found, ['.dockerignore']);
  });

  it('gives the build no credentials from the folders in which people run commands', () => {
    const files = ['', 'backend/', 'my-cluster/'].flatMap((folder) => CREDENTIALS.map((name) => folder + name));
    assert.deepEqual([...files, '.git/config'].filter(isInContext), []);
  });

  it('gives the build every source', () => {
    const sources = cloneFiles().filter((file) => file.endsWith('.ts') && !/^(docs|test)\//.test(file));
    assert.deepEqual(sources.filter(isInContext), sources);
  });

  it('installs only single files of the clone, and folders that the build has made', () => {
    const context = cloneFiles().filter(isInContext);
    const folders = installedPaths().filter((path) => !context.includes(path));
    assert.deepEqual(folders, COMPILED);
    assert.deepEqual(folders.map((folder) => `${folder}/token`).filter(isInContext), []);
    assert.ok(!installedPaths().includes('.npmrc'));
    assert.match(content, /^WORKDIR \/source\nCOPY \. \.$/m);
    assert.doesNotMatch(stages.slice(1).join(''), /^COPY (?!--from=build \/(opt|usr\/local) )/m);
  });

  it('compiles no JSON file that a pattern finds, because the compiler copies it to those folders', () => {
    const patterns = ['operations/tsconfig.json', 'sdks/talos/tsconfig.json', 'tsconfig.product.json'].flatMap(
      (file) => (JSON.parse(text(file)) as { include: string[] }).include,
    );
    assert.deepEqual(
      patterns.filter((pattern) => /\*.*\.json$/.test(pattern)),
      [],
    );
  });

  it('installs each file of the npm package that a run may read', () => {
    const { files } = JSON.parse(text('package.json')) as { files: string[] };
    const unread = /^docs\/|\.md$|^Pulumi\.prod\.yaml$|^tools\/(?!talosctl)/;
    const needed = cloneFiles().filter((file) => matches(files, file) && !unread.test(file));
    assert.deepEqual(
      needed.filter((file) => !installedPaths().includes(file)),
      [],
    );
  });
});
