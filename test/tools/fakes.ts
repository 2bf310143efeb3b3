import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ToolEvent } from '../../tools/progress';
import type { ToolSpec } from '../../tools/spec';
import { savedVariables } from '../support/variables';

/** Creates a folder before each test and deletes it afterwards. Call it inside a `describe`. */
export function temporaryFolder(): { readonly path: string } {
  const folder = { path: '' };
  beforeEach(() => {
    folder.path = mkdtempSync(join(tmpdir(), 'prox-ops-tools-'));
  });
  afterEach(() => {
    rmSync(folder.path, { recursive: true, force: true });
  });
  return folder;
}

/** Restores the environment variables after each test. Call it inside a `describe`. */
export function restoredEnvironment(): void {
  let restore: () => void;
  beforeEach(() => {
    restore = savedVariables();
    delete process.env['PROX_OPS_TOOLS_FROM_PATH'];
    delete process.env['PROX_OPS_TOOLS_DOWNLOAD'];
  });
  afterEach(() => restore());
}

/** A tool that is built from a small Go program in `folder`, which prints the version `says`. */
export function fakeTool(
  folder: string,
  name: string,
  { reports = 'v1.2.3', source = goSource(reports), go = '1.21' } = {},
): ToolSpec {
  const moduleDir = join(folder, 'modules', name);
  mkdirSync(moduleDir, { recursive: true });
  writeFileSync(join(moduleDir, 'go.mod'), `module prox-ops.test/${name}\n\ngo ${go}\n`);
  writeFileSync(join(moduleDir, 'main.go'), source);
  return {
    name,
    version: 'v1.2.3',
    accepts: { from: 'v1.2.3', below: '1.3.0' },
    probe: { args: ['--version'], pattern: /^fake (v\S+)/m },
    recipe: { moduleDir, packagePath: `prox-ops.test/${name}`, ldflags: '' },
  };
}

function goSource(version: string): string {
  return `package main\n\nfunc main() { println("fake ${version}") }\n`;
}

/** Writes a shell script to `folder`. */
export function script(folder: string, name: string, body: string): string {
  mkdirSync(folder, { recursive: true });
  const file = join(folder, name);
  writeFileSync(file, `#!/bin/sh\n${body}\n`);
  chmodSync(file, 0o755);
  return file;
}

/** Short text for each event: 'build a', 'waiting a', 'note a: …'. */
export function summarize(events: readonly ToolEvent[]): string[] {
  return events.map((event) => {
    switch (event.kind) {
      case 'phase':
        return `${event.phase} ${event.name}`;
      case 'note':
        return `note ${event.name}: ${event.text}`;
      case 'ready':
        return `${event.source} ${event.name}`;
      case 'failed':
        return `failed ${event.name}`;
      case 'builds':
        return `will build ${event.names.join(', ')}`;
      case 'finished':
        return 'finished';
    }
  });
}
