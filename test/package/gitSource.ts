import { execFileSync } from 'node:child_process';
import { REPOSITORY } from '../support/stack-files';

const AUTHOR = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgSign=false'];

/** A repository to install from. Its URL stays the same while its branch moves on. */
export class GitSource {
  readonly url: string;

  constructor(private readonly folder: string) {
    this.url = `file://${folder}`;
    this.git('init', '--bare');
  }

  /** Moves the branch to a commit of prox-ops. */
  publishCommit(commit: string): void {
    this.git('fetch', '--depth=1', REPOSITORY, commit);
    this.git('update-ref', 'HEAD', commit);
  }

  /** Adds a commit with the files of a folder, as they are now. */
  publishFolder(folder: string): void {
    this.git('-C', folder, '--work-tree=.', 'add', '--all');
    this.git('-C', folder, '--work-tree=.', ...AUTHOR, 'commit', '--message=next');
  }

  private git(...args: string[]): void {
    execFileSync('git', [`--git-dir=${this.folder}`, ...args], { stdio: 'pipe' });
  }
}
