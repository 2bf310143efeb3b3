import assert from 'node:assert/strict';
import { endedBy, passphraseProblem, plainFailure } from '../../../../driver/engine/pulumi/engineFailure';

const CRASH =
  'Detected that /root/.pulumi/plugins/resource-proxmoxve-v8.6.0/pulumi-resource-proxmoxve exited prematurely.\n' +
  '       This is *always* a bug in the provider. Please report the issue to the provider author as appropriate.\nlog';
const BROKEN = 'rpc error: code = Unavailable desc = error reading from server: EOF';

describe('driver: the message of an interrupted update', () => {
  it('leaves out that the failure has cancelled the policies', () => {
    const cancelled = 'failed to run remediation: context canceled';
    assert.deepEqual(plainFailure(['no such image', cancelled], ''), ['no such image']);
    assert.deepEqual(plainFailure([cancelled], ''), [cancelled]);
    assert.deepEqual(plainFailure(['failed to run policy: context canceled', 'no such image'], ''), ['no such image']);
  });

  it('names the folder of the state if its disk is full', () => {
    const failed =
      'post-step event returned an error: failed to save snapshot: An IO error occurred while writing the new snapshot file: ' +
      'blob (key ".pulumi/stacks/p/s.json") (code=Unknown): write /my state/.pulumi/stacks/p/s.json.18f9.tmp: no space left on device';
    assert.match(
      plainFailure([failed], '').join(),
      /^Pulumi could not save the state, because the disk of \/my state is full/,
    );
  });

  it('names the image factory, and who could not reach it', () => {
    const said = (message: string): string => plainFailure([message], '').join();
    assert.match(said('failed to create schematic: HTTP 503: down'), /^The Talos.*\(HTTP 503: down\).*this machine/);
    assert.match(
      said('failed to create schematic: HTTP 400: no such field'),
      /^The image factory refuses.*no such field/,
    );
    for (const frame of [
      'Error initiating file download: Could not get file metadata, unexpected error in GetQueryURLMetadata',
      "Error downloading file from url: Could not download file 'talos.raw', unexpected error",
    ])
      assert.match(said(`${frame}: no route`), /^Proxmox could not .*\(no route\).*image factory/);
  });

  it('says the same for both reports of a failed download, with the host and the log of its task', () => {
    const report =
      "Could not download file 'talos.raw', unexpected error: error download file to datastore local: failed waiting " +
      'for url download: task "UPID:odin:000010BD:E5690D4A:6B410CEE:download:talos.raw:prox-ops@pve!lab:" failed to ' +
      'complete with exit code: wget failed\ntask log:\n  No space left on device\n  TASK ERROR: wget failed';
    const [line = '', again] = plainFailure([`${report}: Error downloading file from url`, report], '');
    assert.equal(again, line);
    assert.match(line, /image \(on odin: wget failed\ntask log:\n {2}No space left on device\)\. Check/);
  });

  it('does not pass on the advice to unprotect the Talos secrets, but keeps it for other resources', () => {
    const secrets = 'urn:pulumi:lab::prox-ops::prox-ops:talos:TalosSecrets$talos:machine/secrets:Secrets::home-secrets';
    const refusals = (urn: string) => [
      `Preview failed: resource "${urn}" cannot be deleted\nbecause it is protected. To unprotect the resource, …`,
      `unable to replace resource "${urn}"\nas it is currently marked for protection. To unprotect the resource, …`,
    ];
    for (const refusal of refusals(secrets)) {
      const [line = ''] = plainFailure([refusal], '');
      assert.match(line, /home-secrets.*cluster\.name/);
      assert.doesNotMatch(line, /unprotect/);
    }
    const own = refusals('urn:pulumi:lab::prox-ops::aws:s3/bucket:Bucket::photos');
    assert.deepEqual(plainFailure(own, ''), own);
  });

  it('reports that the engine was killed and what to do next, without the output of the CLI', () => {
    const [line, ...more] = plainFailure([], `code: -2\n stderr: ${endedBy('up', 'SIGKILL')}\nUpdating (prod):\n`);
    assert.match(line ?? '', /^.*engine .*SIGKILL.*Next: .*$/);
    assert.deepEqual(more, []);
  });

  it('names the provider that was killed, without its output', () => {
    const lines = plainFailure([BROKEN, CRASH], 'code: 255');
    assert.equal(lines.length, 1);
    assert.match(lines[0] ?? '', /^.* pulumi-resource-proxmoxve .*Next: .*$/);
  });

  it('names the resource that a provider could not create, without its URN and the frame of Go', () => {
    const urn = 'urn:pulumi:lab::prox-ops::prox-ops:node:TalosNode$proxmoxve:index/vmLegacy:VmLegacy::w1-vm';
    const inner = '1 error occurred:\n\t* VM start: bridge vmbr7 does not exist\n\n';
    const lines = plainFailure([`1 error occurred:\n\t* creating ${urn}: ${inner}\n\n`], 'code: 255');
    assert.deepEqual(lines, ['creating w1-vm: VM start: bridge vmbr7 does not exist']);
    assert.deepEqual(plainFailure(['before hook "vm-id-is-free" failed: w1: no bridge'], ''), ['w1: no bridge']);
    assert.deepEqual(plainFailure(['after hook "restarts" failed: c1: no API server'], ''), ['c1: no API server']);
    const command = `Next: pulumi up --replace '${urn}'`;
    assert.deepEqual(plainFailure([command], 'code: 255'), [command]);
  });

  it('says which task of Proxmox has failed, without its id', () => {
    const task = 'task "UPID:pve1:000010AA:DEFC2A78:6B309A06:qmstart:1002:prox-ops@pve!home:"';
    const error = `creating w1-vm: VM start: ${task} failed to complete with exit code: start failed\ntask log:\n  kvm`;
    assert.deepEqual(plainFailure([error], ''), [
      'Proxmox could not start VM 1002 on pve1: start failed\ntask log:\n  kvm',
    ]);
  });

  it('names the variable with a wrong passphrase, and both if there is none', () => {
    const named = (output: string, environment: NodeJS.ProcessEnv) =>
      passphraseProblem(output, environment, '.')?.message.match(/PULUMI_\w+/g);
    const wrong = 'error: getting stack configuration: get stack secrets manager: incorrect passphrase';
    assert.deepEqual(named(wrong, { PULUMI_CONFIG_PASSPHRASE: 'a' }), ['PULUMI_CONFIG_PASSPHRASE']);
    assert.deepEqual(named(wrong, {}), ['PULUMI_CONFIG_PASSPHRASE_FILE']);
    const none = 'error: passphrase must be set';
    assert.deepEqual(named(none, {}), ['PULUMI_CONFIG_PASSPHRASE', 'PULUMI_CONFIG_PASSPHRASE_FILE']);
    assert.equal(passphraseProblem('error: no stack', {}, '.'), undefined);
  });

  it('names the key of the stack file if the chart of an add-on cannot be loaded', () => {
    const gone = (name: string) =>
      `kubernetes:helm.sh/v3:Release resource '${name}': property chart value {charts/old} has a problem: ` +
      'path "charts/old" not found; check the chart name and repository configuration.';
    assert.deepEqual(plainFailure([gone('home-add-ons-cilium')], ''), [
      'The Helm chart charts/old cannot be loaded (path "charts/old" not found). Check chart and version in ' +
        'prox-ops:cilium. If the registry is down, try again later.',
    ]);
    assert.match(plainFailure([gone('home-add-ons-bootstrap-chart-dns.dns')], '').join(), /in prox-ops:bootstrap/);
    assert.deepEqual(plainFailure([gone('mine')], ''), [gone('mine')]);
  });

  it('keeps the messages of lifecycle steps', () => {
    const step = 'w1 could not be drained. 1 pod must not be evicted.';
    assert.deepEqual(plainFailure([step], 'code: 255'), [step]);
    assert.deepEqual(plainFailure([step, BROKEN], 'code: 255')[0], step);
    const machine = `A request to Talos failed (talosctl health: ${BROKEN}).`;
    assert.deepEqual(plainFailure([machine], 'code: 255'), [machine]);
  });
});
