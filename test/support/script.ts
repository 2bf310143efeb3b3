import assert from 'node:assert/strict';
import type { ChildProcess } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { EngineLab } from './engine-lab';
import { eventsOf } from './run-events';

/** Runs scripts with prox-ops/driver. Each body has `stack`, the options `run`, and `failure`, which makes JSON of an error. */
export class Scripts {
  /**
   * @param folder gets the scripts, so prox-ops must be found from there.
   * @param start runs a command in the project.
   */
  constructor(
    private readonly engine: EngineLab,
    private readonly folder: () => string,
    private readonly start = (...[command = '', ...args]: string[]) => engine.start(command, args),
  ) {}

  /** The script prints each event, and last what it has returned or thrown. */
  begin(body: string): ChildProcess {
    const file = join(this.folder(), 'script.mjs');
    const script = `
      import { ClusterStack } from 'prox-ops/driver';
      const stack = new ClusterStack();
      const run = { onEvent: (event) => console.log(JSON.stringify(event)), confirm: () => true };
      const failure = (error) => ({ ...error, name: error.name, message: error.message });
      console.log('result', JSON.stringify((await (async () => { ${body} })().catch(failure)) ?? {}));`;
    writeFileSync(file, script);
    return this.start('node', file);
  }

  /** Also asserts that prox-ops prints nothing. */
  async call(body: string) {
    const finished = await this.engine.finished(this.begin(body));
    const { code, stdout, output } = finished;
    assert.ok(code === 0 && output === stdout, output);
    const [events, lines] = [eventsOf(finished), stdout.trim().split('\n')];
    assert.equal(lines.length, events.length + 1, 'prox-ops has printed something');
    return { result: JSON.parse(lines.at(-1)!.replace('result ', '')), events };
  }

  /** @returns what the body has returned. */
  async succeeds(body: string) {
    const { result } = await this.call(body);
    assert.equal(result.name, undefined, result.message);
    return result;
  }
}
