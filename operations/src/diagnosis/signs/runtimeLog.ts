import type { ContainerStatus } from '../../clients/kubernetesObjects.js';
import { fieldsIn, OVER_AFTER } from './logLines.js';

/*
 * The exits of containers in the log of containerd. Talos gets the status of its static pods from the kubelet, which lets an API
 * server authorize that request. So without any API server, that status is missing or outdated.
 */

/** The metadata is `&ContainerMetadata{Name:etcd,Attempt:3,}` or `name:"etcd" attempt:3`, depending on the release. */
const CREATED = /^CreateContainer .*\bname:"?([\w-]+)(?:.*\battempt:(\d+))?.* returns container id "(\w+)"/i;
/** It leaves out the status 0. */
const EXITED = /^received (?:container )?exit event container_id:"(\w+)".*\bexit_status:(\d+)/;
const OUT_OF_MEMORY = /^TaskOOM event container_id:"(\w+)"/;

/** The last failure of each container name, if that was recent. Pure. */
export function exitsInRuntimeLog(lines: string[], now: number): ContainerStatus[] {
  const entries = lines.map(fieldsIn).map(({ msg, time }) => ({ text: String(msg), at: new Date(String(time)) }));
  const created = new Map(
    entries.map(({ text }) => CREATED.exec(text) ?? []).map(([, name, attempt = 0, id]) => [id, { name, attempt }]),
  );
  const killed = new Set(entries.map(({ text }) => OUT_OF_MEMORY.exec(text)?.[1]));
  const exits = entries.flatMap(({ text, at }): ContainerStatus[] => {
    const [, id = '', status] = EXITED.exec(text) ?? [];
    const { name, attempt } = created.get(id) ?? {};
    if (name === undefined || now - at.getTime() > OVER_AFTER) return [];
    const terminated = { exitCode: Number(status), reason: killed.has(id) ? 'OOMKilled' : 'Error', finishedAt: at };
    return [{ name, restartCount: Number(attempt), state: { terminated } }];
  });
  return [...new Map(exits.map((exit) => [exit.name, exit])).values()];
}
