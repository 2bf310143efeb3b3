import type * as cel from '@marcbachmann/cel-js';
import type { KubeObject } from '../../clients/kubernetesObjects.js';
import { messageOf } from '../../runtime/errors.js';

let loaded: cel.Environment | undefined;

/** The variables are those of tuppr's health checks. */
function environment(): cel.Environment {
  // eslint-disable-next-line @typescript-eslint/no-require-imports -- most stacks have no expression
  const { Environment } = require('@marcbachmann/cel-js') as typeof cel;
  return (loaded ??= new Environment({ homogeneousAggregateLiterals: false, enableOptionalTypes: true })
    .registerVariable('object', 'dyn')
    .registerVariable('status', 'dyn'));
}

/** What is wrong with a CEL expression, whatever object it gets. */
export function expressionProblem(expression: string): string | undefined {
  const { error, type = 'dyn' } = environment().check(expression);
  if (error) return `an error${error.range ? ` at character ${error.range.start + 1}` : ''} (${error.summary})`;
  return ['bool', 'dyn'].includes(type) ? undefined : `a result of the type ${type}`;
}

/** @returns a function that gives the reason why an object fails, or undefined if it passes. */
export function compile(expression: string): (object: KubeObject) => string | undefined {
  const evaluate = environment().parse(expression);
  return (given) => {
    const object = JSON.parse(JSON.stringify(given), asCelNumber) as KubeObject;
    try {
      const result: unknown = evaluate({ object, status: object.status ?? {} });
      if (result === true) return undefined;
      return result === false ? 'false' : 'the result is neither true nor false';
    } catch (error) {
      return reasonOf(messageOf(error), expression);
    }
  };
}

/** CEL does not mix integers and doubles in arithmetic, and takes every number of JavaScript for a double. */
function asCelNumber(_key: string, value: unknown): unknown {
  return typeof value === 'number' && Number.isInteger(value) ? BigInt(value) : value;
}

/** The library's messages may quote values of the object, and plans are posted in pull requests. */
function reasonOf(message: string, expression: string): string {
  const key = /^No such key: (.+)/.exec(message)?.[1];
  if (key !== undefined && expression.includes(key)) return `no field ${key} (test for it with has())`;
  return /^no such overload: .*/.exec(message)?.[0] ?? 'the expression cannot be evaluated for it';
}
