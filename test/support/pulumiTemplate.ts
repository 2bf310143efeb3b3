import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Writes a project with the settings of `pulumi new typescript` that matter here. It has no `skipLibCheck`. */
export function writePulumiTemplate(folder: string): void {
  const compilerOptions = { strict: true, target: 'es2020', module: 'nodenext', moduleResolution: 'nodenext' };
  const files = {
    'Pulumi.yaml': 'name: mine\nruntime: nodejs\n',
    'index.ts': "import * as pulumi from '@pulumi/pulumi';\n",
    'tsconfig.json': JSON.stringify({ compilerOptions, files: ['index.ts'] }),
    'package.json': JSON.stringify({
      name: 'mine',
      main: 'index.ts',
      dependencies: { '@pulumi/pulumi': '^3.113.0' },
      devDependencies: { '@types/node': '^18', typescript: '^5.0.0' },
    }),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
}

/** The lines that `init` asks the user to add. */
export function proposedLines(output: string): string[] {
  return output.match(/^ {2}(import|const|export) .*;\n/gm) ?? [];
}
