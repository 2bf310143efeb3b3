import { createHash } from 'node:crypto';
import { chmodSync, existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { basename, join } from 'node:path';
import { LabError } from './errors.js';

const OWNER_ONLY_FOLDER = 0o700;
const OWNER_ONLY_FILE = 0o600;

/**
 * The folder of a lab: ${XDG_STATE_HOME:-~/.local/state}/prox-ops/labs/CHECKOUT/NAME. Each checkout has its own labs:
 * CHECKOUT is its folder name and a hash of its path.
 */
export function defaultDirectory(name: string, checkout: string, env: NodeJS.ProcessEnv = process.env): string {
  const state = env['XDG_STATE_HOME'] || join(homedir(), '.local', 'state');
  return join(state, 'prox-ops', 'labs', `${basename(checkout)}-${hashOf(checkout)}`, name);
}

/** 8 hexadecimal digits that identify a checkout on this machine. */
export function hashOf(checkout: string): string {
  return createHash('sha256').update(checkout).digest('hex').slice(0, 8);
}

/** The files of one lab. Only their owner can read them. */
export class LabDirectory {
  /** Which process runs the lab; see record.ts. */
  readonly record: string;
  readonly events: string;
  readonly verdict: string;
  /** Output of the lab process. */
  readonly log: string;
  /** The CA of the Proxmox API, and a bundle of that CA and the system's. */
  readonly authority: string;
  readonly trust: string;
  /** Proxmox API token, USER@REALM!ID=UUID. */
  readonly proxmoxToken: string;
  /** Bearer token of the control API. */
  readonly controlToken: string;
  /** Passphrase of the stack's secrets. */
  readonly passphrase: string;
  /** Pulumi's file backend, and PULUMI_HOME. */
  readonly state: string;
  readonly pulumiHome: string;
  /** Links to the installed provider plugins, when the lab uses those. */
  readonly plugins: string;
  /** Logs, keys and process ids of the Kubernetes control plane; owned by lab/kubernetes. */
  readonly kubernetes: string;
  /** Output of the lab's clients. The monitor scans it for secrets. */
  readonly logs: string;
  /** TMPDIR of prox-ops. The monitor scans what a run leaves there. */
  readonly temporary: string;
  /** The Pulumi project of the demo, and of a lab with real machines. */
  readonly project: string;
  /** With real machines: the path of their control group, and the lab's access to their cluster. */
  readonly cgroup: string;
  readonly kubeconfig: string;
  /** Marks the folder as a lab's. */
  private readonly marker: string;

  constructor(readonly path: string) {
    this.record = join(path, 'lab.json');
    this.events = join(path, 'events.jsonl');
    this.verdict = join(path, 'verdict.json');
    this.log = join(path, 'lab.log');
    this.authority = join(path, 'ca.crt');
    this.trust = join(path, 'trust.crt');
    this.proxmoxToken = join(path, 'proxmox-token');
    this.controlToken = join(path, 'control-token');
    this.passphrase = join(path, 'passphrase');
    this.state = join(path, 'state');
    this.pulumiHome = join(path, 'pulumi-home');
    this.plugins = join(path, 'plugins');
    this.kubernetes = join(path, 'kubernetes');
    this.logs = join(path, 'logs');
    this.temporary = join(path, 'tmp');
    this.project = join(path, 'project');
    this.cgroup = join(path, 'cgroup');
    this.kubeconfig = join(path, 'kubeconfig');
    this.marker = join(path, 'README');
  }

  /** Creates the folder. @throws LabError when it exists and holds files that are not a lab's. */
  create(): void {
    const foreign = existsSync(this.path) && readdirSync(this.path).length > 0 && !existsSync(this.marker);
    if (foreign)
      throw new LabError(
        `The lab cannot use ${this.path}, because it has files that no lab wrote. Choose another name with --name`,
      );
    mkdirSync(this.path, { recursive: true, mode: OWNER_ONLY_FOLDER });
    chmodSync(this.path, OWNER_ONLY_FOLDER);
    this.write(this.marker, 'A prox-ops lab. Starting it again deletes everything in this folder.\n');
  }

  /** Deletes the state of the previous run: it describes VMs that no longer exist. Keeps the record and the log. */
  clear(): void {
    const kept = new Set([this.record, this.marker, this.log]);
    for (const name of readdirSync(this.path)) {
      const path = join(this.path, name);
      if (!kept.has(path)) rmSync(path, { recursive: true, force: true });
    }
    for (const folder of [this.state, this.pulumiHome, this.kubernetes, this.logs, this.temporary]) this.folder(folder);
  }

  /** Deletes the credentials, which are useless once the lab has stopped. */
  forgetSecrets(): void {
    for (const file of [this.proxmoxToken, this.controlToken, this.passphrase, this.kubeconfig])
      rmSync(file, { force: true });
  }

  write(path: string, text: string): void {
    writeFileSync(path, text, { mode: OWNER_ONLY_FILE });
  }

  private folder(path: string): void {
    mkdirSync(path, { mode: OWNER_ONLY_FOLDER });
  }
}
