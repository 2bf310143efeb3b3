import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { generateX25519Identity } from 'age-encryption';
import { parseDocument } from 'yaml';
import { secretFrom } from '../../../driver/cli/ask';
import { saveCredentials } from '../../../driver/cli/commands/clientConfig';
import { saveAccess } from '../../../driver/features/init/save';
import { keepOutOfGit, keepSnapshotsOutOfGit, setCommandFolder } from '../../../driver/run/outOfGit';
import { bundleText } from '../../../driver/features/secrets/bundle';
import { TALOSCONFIG } from '../../../driver/features/secrets/clientConfig';
import { readCopy, readIdentities, writeCopy } from '../../../driver/features/secrets/copy';
import { someSecrets } from '../../support/secrets-bundle';
import { REPOSITORY } from '../../support/stack-files';
import { emptyProject } from '../features/backup/sample';

describe('a file with secrets', function () {
  const project = emptyProject();
  const at = (name: string): string => join(project.directory, name);
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: project.directory, encoding: 'utf8', stdio: 'pipe' });

  beforeEach(() => {
    setCommandFolder(project.directory);
    put('Pulumi.yaml');
  });
  afterEach(() => setCommandFolder('.'));

  function put(name: string, text = 'a secret'): string {
    mkdirSync(dirname(at(name)), { recursive: true });
    writeFileSync(at(name), text);
    return at(name);
  }

  /** What `git add -A` would add, without the files that make the project. */
  function committed(): string[] {
    git('init');
    const files = git('ls-files', '-z', '--others', '--exclude-standard').split('\0');
    return files.filter((name) => !['', '.gitignore', 'Pulumi.yaml'].includes(name));
  }

  /** @returns what it printed. */
  async function output(act: () => unknown): Promise<string> {
    const streams = [process.stdout, process.stderr];
    let text = '';
    for (const stream of streams) stream.write = (chunk) => Boolean((text += String(chunk)));
    try {
      await act();
    } finally {
      for (const stream of streams) Reflect.deleteProperty(stream, 'write');
    }
    return text;
  }

  it('is ignored under any name that a command writes or reads, before the project is a repository', async () => {
    const bundle = await someSecrets();
    const identity = await generateX25519Identity();
    const text = await output(async () => {
      saveCredentials(TALOSCONFIG, parseDocument('context: home\ncontexts: { home: { key: k } }'), at('ups.yaml'), {});
      await writeCopy(bundle, 'home', { file: at('safe/copy.yaml'), recipients: [] });
      await readCopy(put('old.yaml', bundleText(bundle)), []);
      readIdentities(put('key.txt', identity));
      secretFrom(put('token.txt'), '--token-file');
      saveAccess(project, 'a token');
    });
    assert.deepEqual(committed(), ['prox-ops-id.json']);
    assert.match(text, /^Added \S*ups\.yaml to \S*\.gitignore/m);
  });

  it('is ignored in the folder in which init will make the project', async () => {
    rmSync(at('Pulumi.yaml'));
    put('node_modules/prox-ops/package.json');
    await output(() => secretFrom(put('token.txt'), '--token-file'));
    assert.deepEqual(committed(), ['node_modules/prox-ops/package.json']);
  });

  it('hides no other file, whatever characters its name has', async () => {
    git('init');
    put('.gitignore', 'mine');
    const others = ['a', 'ab', 'end', 'sub/!not'];
    for (const name of others) put(name);
    const names = [
      'a*',
      '[a]',
      'a?',
      '!not',
      '#one',
      'end ',
      'back\\slash',
      'two\nlines',
      ':(top)',
      '-f',
      's[u]b/größe',
    ];
    const text = await output(() => [...names, 'mine'].forEach((name) => keepOutOfGit(put(name))));
    assert.deepEqual(committed(), others);
    assert.doesNotMatch(text, /Warning|mine/);
  });

  it('is ignored where a link leads', async () => {
    git('init');
    symlinkSync(put('clusters/home.yaml'), at('link'));
    await output(() => keepOutOfGit(at('link')));
    assert.deepEqual(committed(), ['link']);
  });

  it('is ignored if the shell has opened it', () => {
    git('init');
    const file = openSync(at('home.yaml'), 'w');
    const script = `require(${JSON.stringify(join(REPOSITORY, 'build/driver/run/outOfGit'))}).keepRedirectionOutOfGit(1)`;
    execFileSync(process.execPath, ['-e', script], { cwd: project.directory, stdio: ['ignore', file, 'ignore'] });
    closeSync(file);
    assert.deepEqual(committed(), []);
  });

  it('is ignored in a folder for snapshots that does not exist yet', async () => {
    git('init');
    await output(() => keepSnapshotsOutOfGit(at('etcd')));
    for (const name of ['etcd-home-1.db', 'etcd-home-2.db.partial', '.backup-x/one', 'notes.md']) put(`etcd/${name}`);
    assert.deepEqual(committed(), ['etcd/notes.md']);
  });

  it('changes nothing outside of a project, or if a pattern covers it already', async () => {
    rmSync(at('Pulumi.yaml'));
    assert.equal(await output(() => keepOutOfGit(put('kubeconfig'))), '');
    assert.deepEqual(readdirSync(project.directory), ['kubeconfig']);
    put('Pulumi.yaml');
    put('.gitignore', '/kubeconfig*\n');
    assert.equal(await output(() => keepOutOfGit(at('kubeconfig'))), '');
    assert.equal(readFileSync(at('.gitignore'), 'utf8'), '/kubeconfig*\n');
  });

  it('changes no .gitignore outside the project, and warns if a repository there would commit the file', async () => {
    setCommandFolder(dirname(put('home/Pulumi.yaml')));
    const read = (name: string) => output(() => secretFrom(put(name), '--passphrase-file'));
    assert.deepEqual([await read('phrase.txt'), await read('home-2/phrase.txt')], ['', '']);
    git('init');
    assert.match(await read('phrase.txt'), /^Warning: Git may commit \S*phrase\.txt, .*outside the project/);
    assert.deepEqual(readdirSync(project.directory).sort(), ['.git', 'Pulumi.yaml', 'home', 'home-2', 'phrase.txt']);
    put('.gitignore', 'phrase.txt\n');
    assert.equal(await read('phrase.txt'), '');
  });

  it('is ignored by the folder that will be the project, and not by the repository around it', async () => {
    git('init');
    rmSync(at('Pulumi.yaml'));
    put('node_modules/prox-ops/package.json');
    setCommandFolder(at('home'));
    await output(() => keepOutOfGit(put('home/token.txt')));
    assert.deepEqual(committed(), ['home/.gitignore', 'node_modules/prox-ops/package.json']);
  });

  it('gets a warning if Git tracks it, or if it cannot be ignored', async () => {
    git('init');
    git('add', put('home.yaml'));
    assert.match(await output(() => keepOutOfGit(at('home.yaml'))), /home\.yaml.*git rm --cached/);
    put('apps/.gitignore', '!*.yaml\n');
    assert.match(await output(() => keepOutOfGit(put('apps/home.yaml'))), /Git may commit \S*apps\/home\.yaml/);
  });
});
