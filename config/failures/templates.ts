import { packagePath } from '@prox-ops/operations/runtime/files/packagePath';
import { filledIn, variablesOf, type VariableValues } from '../machines/variables';
import { placeholderIn } from '../values/placeholders';
import { adviceOn, nameOfKind, unfilledSettings, type UnfilledSetting } from '../patches/placeholders';
import { withoutDecrypted } from '../reading/sops';
import { Problem, type Certainty } from '../problem';
import type { PatchedMachine } from './machine';

/** Whether a node may have this text as its secret. It must keep one that it runs, because its disk may be encrypted with it. */
export type IsMeant = (node: string, secret: UnfilledSetting) => boolean;

type Verdict = { certain: Certainty; message: (nodes: string) => string; remedy: string };

const CHANGE_DISK_KEY =
  'Do not just replace it, because the volume would no longer open. Add the real passphrase in another slot and roll, ' +
  'then remove this key and roll again.';

export const PLACEHOLDER_FOUND = 'a template or a variable';

/** Settings that another tool would have filled in. @param isMeant undefined if it is unknown what the nodes run. */
export function placeholderRule(isMeant: IsMeant | undefined): (machine: PatchedMachine) => Problem[] {
  return ({ config, node, documents, placeOf }) =>
    unfilledSettings(documents)
      .filter(isWritten)
      .filter(({ text }) => !isEscaped(text, variablesOf(config.cluster, node)))
      .map((one) => {
        // A template without quotes is a key, which lacks the outer braces.
        const at = placeOf(JSON.stringify(one.text).replace(/^"\{(\{.*\})\}"$/, '$1'));
        const { message, ...more } =
          one.isSecret && one.isWhole ? ofSecret(one, isMeant?.(node.name, one)) : ofSetting(one);
        return new Problem(at, `a value in ${withoutDecrypted(one.setting)}`, PLACEHOLDER_FOUND, message, more);
      });
}

/** The older form repeats the first key of a KubeEtcdEncryptionConfig. */
function isWritten({ setting, text }: UnfilledSetting, _: number, all: UnfilledSetting[]): boolean {
  const isInDocument = (other: UnfilledSetting): boolean => other.document !== '' && other.text === text;
  return setting !== 'cluster.secretboxEncryptionSecret' || !all.some(isInDocument);
}

/** A variable that has a value is still there only if the patch asks for its text. */
function isEscaped(text: string, values: VariableValues): boolean {
  return placeholderIn(filledIn(text, values)) === undefined;
}

function ofSetting(unfilled: UnfilledSetting): Verdict {
  const [setting, kind] = [withoutDecrypted(unfilled.setting), nameOfKind(unfilled)];
  return {
    certain: 'never',
    message: (nodes) =>
      `${nodes} would get the text of ${setting} as it is, because it has ${kind}, which prox-ops does not fill in.`,
    remedy: adviceOn(unfilled),
  };
}

function ofSecret(secret: UnfilledSetting, isMeant: boolean | undefined): Verdict {
  const [setting, kind] = [withoutDecrypted(secret.setting), nameOfKind(secret)];
  const isDiskKey = secret.setting.endsWith('.static.passphrase');
  const page = `See ${packagePath('docs/patches.md')}#templates-and-placeholders`;
  if (isMeant === true)
    return {
      certain: 'never',
      message: (nodes) =>
        `The secret ${setting} of ${nodes} is the very text of ${kind}, which prox-ops does not fill in. Others can guess it.`,
      remedy: `${isDiskKey ? CHANGE_DISK_KEY : adviceOn(secret)} ${page}`,
    };
  // The correction of the patch must not lock out the nodes that have the text.
  const caution = isDiskKey ? ' If a volume has this key already, keep it until the real one is in another slot.' : '';
  return {
    certain: isMeant === false ? 'always' : 'unless it has booted',
    message: (nodes) =>
      `${nodes} would use the very text of ${setting} as the secret, because it is ${kind}, which prox-ops does not fill in.`,
    remedy: `${adviceOn(secret)}${caution} ${page}`,
  };
}
