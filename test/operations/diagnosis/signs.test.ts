import assert from 'node:assert/strict';
import { parseServices } from '../../../operations/src/clients/talosServices';
import { signsInLog } from '../../../operations/src/diagnosis/signs/logLines';
import { exitsInRuntimeLog } from '../../../operations/src/diagnosis/signs/runtimeLog';
import { mostTelling, type RawSign } from '../../../operations/src/diagnosis/signs/sign';

const NOW = Date.parse('2030-01-01T12:00:00Z');
const ago = (minutes: number): string => new Date(NOW - minutes * 60_000).toISOString();

describe('the abnormal lines of a log', () => {
  const quotes = (source: string, lines: string[], countsEachError = true): string[] =>
    signsInLog(lines, { source, rank: 'program', countsEachError }, NOW).map(({ text, note = '' }) =>
      `${text} ${note}`.trim(),
    );

  it('are the errors of the kernel, without those of its start and without the messages of Talos', () => {
    const lines = [
      `kern:  notice: [${ago(500)}]: Linux version 6.18.24-talos`,
      `kern:    crit: [${ago(500)}]: shpchp 0000:05:01.0: pci_hp_register failed`,
      ...[1, 2, 3].map(() => `user: warning: [${ago(1)}]: [talos] task startAllServices (1/1): done`),
      `kern:   alert: [${ago(300)}]: XFS (sda4): Shutting down filesystem.`,
      `kern:     err: [${ago(200)}]: I/O error, dev sdc, sector 2048`,
      `kern: warning: [${ago(2)}]: hrtimer: interrupt took 12000 ns`,
      ...[9, 4].map((minutes) => `kern:     err: [${ago(minutes)}]: Out of memory: Killed process ${minutes} (etcd)`),
    ];
    assert.deepEqual(quotes('kernel', lines), [
      'XFS (sda4): Shutting down filesystem.',
      'Out of memory: Killed process 4 (etcd) (2 times)',
    ]);
  });

  it('are the warnings of etcd that repeat and last, without the requests that they name', () => {
    const warning = (msg: string) => (minutes: number) =>
      JSON.stringify({
        level: 'warn',
        ts: ago(minutes),
        msg,
        took: `${minutes}s`,
        request: 'key:"/registry/secrets/a"',
      });
    const lines = [
      ...[40, 30, 20].map(warning('lost TCP streaming connection')),
      ...[3, 2].map(warning('leader failed to send out heartbeat on time')),
      ...[3, 2, 1].map(warning('slow fdatasync')),
    ];
    assert.deepEqual(quotes('etcd', lines), ['slow fdatasync (took 1s) (3 times)']);
  });

  it('are the errors of the kubelet, which names no level', () => {
    const lines = [
      { ts: NOW - 7_200_000, msg: 'Failed long ago' },
      { ts: NOW - 1000.5, msg: 'Probe failed', v: 1, output: 'of an application' },
      { ts: NOW - 1000.5, msg: 'Failed to start cAdvisor', err: 'too many open files' },
    ].map((line) => JSON.stringify(line));
    assert.deepEqual(quotes('kubelet', lines), ['Failed to start cAdvisor: too many open files']);
  });

  it('are the downloads that Talos retries', () => {
    const lines = [
      '[talos] service[etcd](Preparing)',
      '[talos] retrying error: failed to pull image "etcd": not found',
    ];
    assert.deepEqual(quotes('Talos', lines), ['failed to pull image "etcd": not found']);
  });

  it('have the flag that etcd refuses, and not its usage', () => {
    for (const refusal of ['flag provided but not defined: -typo', 'invalid value "x" for flag -quota: parse error'])
      assert.deepEqual(quotes('etcd', [refusal, 'Usage:', '  etcd --version']), [refusal]);
  });

  it('begin with the last words of a container', () => {
    const lines = [
      'E0101 11:59:00.000000       1 run.go:72] "no certificate"',
      'Error: unknown flag: --typo',
      'Usage:',
    ];
    assert.deepEqual(
      quotes(
        'kube-apiserver',
        lines.map((line) => `${ago(1)} stderr F ${line}`),
      ),
      ['Error: unknown flag: --typo', '"no certificate"'],
    );
  });
});

describe('the log of containerd', () => {
  it('has the last recent failure of each container, in the words of each release', () => {
    const logged: [minutes: number, msg: string][] = [
      [50, 'CreateContainer within sandbox "5a" for name:"kube-scheduler" returns container id "aa"'],
      [40, 'received container exit event container_id:"aa" id:"aa" pid:7 exit_status:1'],
      [9, 'CreateContainer within sandbox "5a" for name:"kube-apiserver" returns container id "bb"'],
      [8, 'received container exit event container_id:"bb"  id:"bb"  pid:8  exit_status:1'],
      [
        3,
        'CreateContainer within sandbox "5a" for &ContainerMetadata{Name:kube-apiserver,Attempt:3,} returns container id "cc"',
      ],
      [2, 'TaskOOM event container_id:"cc"'],
      [2, 'received exit event container_id:"cc" id:"cc" pid:9 exit_status:137 exited_at:{seconds:1}'],
    ];
    const lines = logged.map(([minutes, msg]) => JSON.stringify({ level: 'info', msg, time: ago(minutes) }));
    const terminated = { exitCode: 137, reason: 'OOMKilled', finishedAt: new Date(ago(2)) };
    assert.deepEqual(exitsInRuntimeLog(lines, NOW), [
      { name: 'kube-apiserver', restartCount: 3, state: { terminated } },
    ]);
  });
});

describe('the signs that are shown', () => {
  const sign = (source: string, rank: RawSign['rank'], text: string): RawSign => ({ source, rank, text });
  const shown = (text: string, redact: (text: string) => string = String): string | undefined =>
    mostTelling([sign('kernel', 'machine', text)], NOW, redact)[0]?.text;

  it('are few, and a talkative source hides no other', () => {
    const many = ['a', 'b', 'c', 'd'].flatMap((source) => [...'12345'].map((text) => sign(source, 'machine', text)));
    const signs = mostTelling([sign('etcd', 'program', 'slow'), ...many, sign('ARP', 'outside', 'taken')], NOW, String);
    assert.equal(signs.length, 8);
    assert.deepEqual([signs[0]?.text, signs.at(-1)?.text], ['taken', 'slow']);
  });

  it('have no password, no environment of a container, and nothing that controls a terminal', () => {
    assert.equal(shown('mount -o user=a,password=hunter2,ro'), 'mount -o user=a,password=[secret],ro');
    assert.equal(shown('container &Container{Env:[]EnvVar{{Value:hunter2}}} failed'), 'container [container] failed');
    assert.equal(shown('\u001b[31mred\u0007\r\nline\u202e'), 'red line');
  });

  it('are redacted before they are cut', () => {
    const secret = 'x'.repeat(40);
    assert.doesNotMatch(
      shown(`${'.'.repeat(280)} ${secret}`, (text) => text.replace(secret, '[secret]'))!,
      /x/,
    );
  });
});

describe('the services of Talos', () => {
  it('are read also after an event of several lines', () => {
    const table = [
      'NODE       SERVICE   STATE     HEALTH   LAST CHANGE   LAST EVENT',
      '10.0.0.1   etcd      Running   Fail     1h2m3s ago    Health check failed: 2 errors occurred:',
      '           * context deadline exceeded',
      '10.0.0.1   ext-iscsid   Initialized   ?    ago   <none>',
    ];
    assert.deepEqual(parseServices(table.join('\n')), [
      {
        name: 'etcd',
        state: 'Running',
        isUnhealthy: true,
        secondsAgo: 3723,
        event: 'Health check failed: 2 errors occurred:',
      },
      { name: 'ext-iscsid', state: 'Initialized', isUnhealthy: false, secondsAgo: 0, event: '<none>' },
    ]);
  });
});
