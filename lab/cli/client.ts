import { readFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { json } from 'node:stream/consumers';
import type { LabDirectory } from '../daemon/directory.js';
import { EXIT, LabError } from '../daemon/errors.js';
import { commandFor, labState, type LabRecord } from '../daemon/record.js';
import { controlSocket } from '../real/sandbox.js';
import { LabNetwork } from '../world/network.js';

/** Client of a running lab's control API. */
export class LabClient {
  private readonly url: string;
  private readonly token: string;

  /** @throws LabError when the lab is not running. */
  static of(name: string, directory: LabDirectory): LabClient {
    const found = labState(directory);
    if (found.state === 'running') return new LabClient(found.record, directory);
    if (found.state === 'dead') throw crashedError(found.record);
    const start = commandFor('up', name);
    throw new LabError(
      `lab '${name}' is not running (no lab in ${directory.path}). Start it with: ${start}`,
      EXIT.notRunning,
    );
  }

  private constructor(
    readonly record: LabRecord,
    directory: LabDirectory,
  ) {
    const network = new LabNetwork(record.base);
    this.url = `http://${network.control}:${network.ports.lab}`;
    this.token = readFileSync(directory.controlToken, 'utf8').trim();
  }

  /** @throws LabError with the lab's error message, or when the lab does not answer. */
  async ask<T>(method: 'GET' | 'POST' | 'DELETE', path: string, body?: object): Promise<T> {
    const response = await this.send(method, path, body);
    const answer = (await json(response)) as T & { error?: string; exitCode?: number };
    if (response.statusCode !== 200)
      throw new LabError(answer.error ?? `HTTP status ${response.statusCode}`, answer.exitCode);
    return answer;
  }

  private async send(method: string, path: string, body: object | undefined): Promise<IncomingMessage> {
    const text = body ? JSON.stringify(body) : '';
    const headers = { authorization: `Bearer ${this.token}`, 'content-length': Buffer.byteLength(text) };
    // A lab with real machines has its own loopback.
    const socketPath = this.record.machines && controlSocket(this.record.pid);
    try {
      return await new Promise((resolve, reject) => {
        request(this.url + path, { method, headers, socketPath }, resolve)
          .on('error', reject)
          .end(text);
      });
    } catch (error) {
      const { pid, name, dir } = this.record;
      throw new LabError(
        `lab '${name}': process ${pid} does not answer on ${socketPath ?? this.url}. ` +
          `See ${dir}/lab.log, or stop the lab with: ${commandFor('down', name)}`,
        EXIT.failed,
        { cause: error },
      );
    }
  }
}

function crashedError({ name, pid, started }: LabRecord): LabError {
  return new LabError(
    `lab '${name}' crashed or was killed (process ${pid}, started ${started}). ` +
      `Clean up with: ${commandFor('down', name)}`,
    EXIT.notRunning,
  );
}
