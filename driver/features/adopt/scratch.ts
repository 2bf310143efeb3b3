import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { runEnvironment } from '@prox-ops/operations/runtime/contract/runContext';
import type { EngineEvent } from '@pulumi/pulumi/automation';
import { parseDocument } from 'yaml';
import { modulesWith, root as packageRoot } from '../../../tools/locations';
import { enclosingProject, type Project } from '../../engine/project/project';
import { ChangeSet } from '../../engine/pulumi/changes';
import type { Deployment } from '../../engine/state/deployment';
import { parsePlan, type PlannedResource } from '../../engine/pulumi/enginePlan';
import { withNeededPlugins } from '../../engine/pulumi/pluginDownloads';
import { FindingCollector, type PolicyMessage } from '../../engine/policyPacks/policyFindings';
import { withPackConfigs } from '../../engine/policyPacks/policyConfig';
import { OWN_PACK } from '../../engine/policyPacks/policyPacks';
import { installPlugins } from '../../engine/pulumi/programs';
import { runPulumi } from '../../engine/pulumi/pulumiCli';
import { trustStackCertificate } from '../../engine/access/savedAccess';
import type { Plaintexts } from '../../engine/access/stackSecrets';
import { encrypter } from './encrypt';
import { writePatchFiles, type PatchFiles } from './largeManifests';

/** A resource for `pulumi import`, which its provider then reads. */
export interface ImportOrder {
  type: string;
  name: string;
  id: string;
  /** URNs. */
  parent: string;
  provider: string;
}

/** The first previews would create VMs that already exist. */
const TRIAL = { preview: { acceptUsedIds: true, isAdoptionTrial: true } };

/**
 * A temporary copy of the project with its own state. It uses the real engine and providers, so that the real stack is
 * only written when everything works. Its secrets are encrypted with a random passphrase that is not stored.
 */
export class Scratch {
  private readonly environment: NodeJS.ProcessEnv;

  private constructor(
    private readonly root: string,
    private readonly stackName: string,
    environment: NodeJS.ProcessEnv,
  ) {
    this.environment = {
      ...environment,
      PULUMI_BACKEND_URL: `file://${join(root, 'state')}`,
      PULUMI_CONFIG_PASSPHRASE: randomBytes(24).toString('hex'),
      PULUMI_CONFIG_PASSPHRASE_FILE: undefined,
      PULUMI_STACK: stackName,
      ...runEnvironment(TRIAL),
      PULUMI_DIY_BACKEND_DISABLE_CHECKPOINT_BACKUPS: 'true',
    };
  }

  /** @param environment variables for the engine, with access to Proxmox. */
  static async open(
    project: Project,
    { stackFile, patchFiles, plaintexts }: { stackFile: string; patchFiles: PatchFiles; plaintexts: Plaintexts },
    environment: NodeJS.ProcessEnv,
  ): Promise<Scratch> {
    const root = mkdtempSync(join(tmpdir(), 'prox-ops-adopt-'));
    const scratch = new Scratch(root, project.stackName, environment);
    try {
      for (const folder of ['state', 'project']) mkdirSync(join(root, folder), { mode: 0o700 });
      // A folder becomes a project only after the trial. Until then, the package's program runs instead of its index.ts.
      const program = enclosingProject(project.directory) ?? packageRoot();
      const document = parseDocument(readFileSync(join(program, 'Pulumi.yaml'), 'utf8'));
      const main = document.get('main');
      document.set('main', resolve(program, typeof main === 'string' ? main : '.'));
      writeFileSync(join(scratch.directory, 'Pulumi.yaml'), document.toString({ lineWidth: 0 }));
      const modules = modulesWith('@prox-ops/operations', project.directory) ?? join(program, 'node_modules');
      symlinkSync(modules, join(scratch.directory, 'node_modules'));
      await installPlugins(program);
      await scratch.pulumi(['stack', 'init', project.stackName]);
      const salt = readFileSync(scratch.stackFile, 'utf8');
      const copy = { ...project, directory: scratch.directory, stackFile: scratch.stackFile };
      const encrypted = await encrypter(copy, plaintexts, scratch.environment);
      writeFileSync(scratch.stackFile, `${encrypted(stackFile)}\n${salt}`, { mode: 0o600 });
      writePatchFiles(scratch.directory, patchFiles);
      trustStackCertificate(copy, scratch.environment);
      return scratch;
    } catch (error) {
      scratch.remove();
      throw error;
    }
  }

  /** Removes everything, secrets included. */
  remove(): void {
    rmSync(this.root, { recursive: true, force: true });
  }

  /** The planned changes with the inputs of every resource. Secrets are encrypted. */
  async plan(): Promise<PlannedResource[]> {
    const file = join(this.root, 'plan.json');
    const digest = await this.pulumi(['preview', '--json', '--save-plan', file]);
    return parsePlan(digest, readFileSync(file, 'utf8'));
  }

  /** What the mandatory policies have against the first update. @param project has their configuration. */
  async violations({ directory, stackName }: Project): Promise<PolicyMessage[]> {
    const file = join(this.root, 'events.jsonl');
    const preview = ['preview', '--event-log', file, '--policy-pack', OWN_PACK, '--policy-pack-config'];
    const policies = new FindingCollector();
    try {
      await withPackConfigs(
        { name: stackName, workspace: { workDir: directory, envVars: {} } },
        [OWN_PACK],
        (configs) => this.pulumi([...preview, ...configs], '', { PULUMI_DEBUG_COMMANDS: 'true' }),
      );
    } catch (error) {
      const lines = existsSync(file) ? readFileSync(file, 'utf8').split('\n').filter(Boolean) : [];
      for (const line of lines) policies.add(JSON.parse(line) as EngineEvent);
      if (!policies.blocks) throw error;
    }
    return policies.findings(new ChangeSet()).filter(({ level }) => level === 'mandatory');
  }

  async update(targets: string[]): Promise<void> {
    // The engine creates every provider, and fails if one of the user's depends on a kubeconfig that the update skips.
    const run = runEnvironment({ ...TRIAL, scope: { beforeKubernetes: true } });
    await this.pulumi(['up', '--yes', '--skip-preview', ...targets.flatMap((urn) => ['--target', urn])], '', run);
  }

  /** Imports existing resources into the state. Their providers read them. */
  async read(orders: ImportOrder[]): Promise<void> {
    if (orders.length === 0) return;
    const urns = [...new Set(orders.flatMap(({ parent, provider }) => [parent, provider]))];
    const nameOf = (urn: string): string => `resource${urns.indexOf(urn)}`;
    const nameTable = Object.fromEntries(urns.map((urn) => [nameOf(urn), urn]));
    const resources = orders.map((one) => ({ ...one, parent: nameOf(one.parent), provider: nameOf(one.provider) }));
    const file = join(this.root, 'import.json');
    writeFileSync(file, JSON.stringify({ nameTable, resources }), { mode: 0o600 });
    const options = ['--yes', '--skip-preview', '--protect=false', '--generate-code=false'];
    await this.pulumi(['import', '--file', file, ...options]);
  }

  /** @param showSecrets returns secrets in plain text. They must not be written to a file. */
  async export(showSecrets: boolean): Promise<Deployment> {
    const text = await this.pulumi(['stack', 'export', ...(showSecrets ? ['--show-secrets'] : [])]);
    return JSON.parse(text) as Deployment;
  }

  async import(deployment: Deployment): Promise<void> {
    await this.pulumi(['stack', 'import'], JSON.stringify(deployment));
  }

  private get directory(): string {
    return join(this.root, 'project');
  }

  private get stackFile(): string {
    return join(this.directory, `Pulumi.${this.stackName}.yaml`);
  }

  private pulumi(args: string[], input?: string, variables: NodeJS.ProcessEnv = {}): Promise<string> {
    return withNeededPlugins((more) =>
      runPulumi(args, this.directory, { ...this.environment, ...variables, ...more }, input),
    );
  }
}
