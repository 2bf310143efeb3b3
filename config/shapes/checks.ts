import { z } from 'zod';
import { dnsLabel, form, oneOf, quoted, seconds, text } from './scalars';

const DURATION = 'seconds, or a duration like 10m or 1h30m';

const labelSelector = z.strictObject({
  matchLabels: z.record(text, quoted).default({}).describe('Labels with their values.'),
  matchExpressions: z
    .array(
      z.strictObject({
        key: text.describe('A label.'),
        operator: oneOf('In', 'NotIn', 'Exists', 'DoesNotExist').describe('How it is compared.'),
        values: z.array(quoted).default([]).describe('Values for In and NotIn.'),
      }),
    )
    .default([])
    .describe('Requirements for labels.'),
});

/** Except for `command`, the keys are those of tuppr's `healthChecks`. */
export const check = z.strictObject({
  description: text.optional().describe('What must be true, for messages.'),
  apiVersion: form(/^([a-z0-9][a-z0-9.-]*\/)?v[a-z0-9]+$/, 'an API version, like v1 or velero.io/v1')
    .optional()
    .describe('API version of the objects.'),
  kind: form(/^[A-Z][A-Za-z0-9]*$/, 'a kind, like Deployment')
    .optional()
    .describe('Kind of the objects.'),
  namespace: dnsLabel.optional().describe('Only objects in this namespace.'),
  name: text.optional().describe('Only the object with this name, which must exist.'),
  labelSelector: labelSelector.optional().describe('Only objects with these labels. At least one must exist.'),
  expr: text.optional().describe('CEL expression over `object` and `status` that must be true for each object.'),
  command: z
    .union([text, z.array(quoted).min(1)], {
      error: 'expected a line for sh, or a list of a program and its arguments as text',
    })
    .optional()
    .describe('Instead of an expression: a command that must exit with 0.'),
  timeout: z
    .union([seconds, form(/^(\d+(\.\d+)?[hms])+$/, DURATION)], { error: `expected ${DURATION}` })
    .optional()
    .describe('How long a node waits for the check. Default: 10m.'),
});
