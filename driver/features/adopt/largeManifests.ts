import { createHash } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { omit } from 'es-toolkit/object/omit';
import { replaceFile } from '@prox-ops/operations/runtime/files/replaceFile';
import { named } from '@prox-ops/operations/runtime/words';
import { patchLists } from '../../../config/reading/expand';
import { mapping, valueAt, withValueAt, type Mapping } from '../../../config/reading/values';
import { roomForSettings } from '../../../config/rules/size';
import { findSecrets } from '../../../config/values/secrets';
import type { Plaintexts } from '../../engine/access/stackSecrets';
import { mappingsInList } from '@prox-ops/operations/talosForm/mainDocument';
import { yamlText } from '../../plan/machines/shown';

/** Bytes that stay free for the owner's later edits. The CRDs of the Gateway API alone would not fit into a stack file. */
const SPARE = 32 * 1024;

const MANIFESTS = ['cluster', 'inlineManifests'];

/** Texts by their paths, which are relative to the stack file. */
export type PatchFiles = Map<string, string>;

export interface SplitStackFile {
  raw: Mapping;
  /** Without those that are in a patch file now. */
  plaintexts: Plaintexts;
  patchFiles: PatchFiles;
  /** Why the stack file is still too large. */
  problems: string[];
}

interface Manifest {
  name: string;
  /** What the stack file has in place of the encrypted text. */
  placeholder: string;
  contents: string;
}

/** Moves inline manifests to patch files, the largest first, until the stack file is small enough. One with a secret stays. */
export function withoutLargeManifests(raw: Mapping, allPlaintexts: Plaintexts): SplitStackFile {
  const plaintexts = new Map(allPlaintexts);
  const room = (): number => roomForSettings(raw, plaintexts);
  const manifests = patchLists(raw)
    .flatMap((at) => mappingsInList(valueAt(raw, at)))
    .flatMap((patch) => mappingsInList(valueAt(patch, MANIFESTS)))
    .map((entry) => manifestOf(entry, allPlaintexts))
    .sort((left, right) => right.contents.length - left.contents.length);
  const patchFiles: PatchFiles = new Map();
  const pathsByPlaceholder = new Map<string, string>();
  const withSecret: string[] = [];
  for (const { name, placeholder, contents } of manifests) {
    if (room() >= SPARE || contents === '') break;
    if (findSecrets(contents).length > 0) {
      withSecret.push(name);
      continue;
    }
    const text = yamlText({ cluster: { inlineManifests: [{ name, contents }] } });
    const path = patchFilePath(name, text);
    patchFiles.set(path, text);
    pathsByPlaceholder.set(placeholder, path);
    plaintexts.delete(placeholder);
  }
  const split = patchLists(raw).reduce((all, at) => {
    const patches = mappingsInList(valueAt(raw, at)).flatMap((patch) => splitPatch(patch, pathsByPlaceholder));
    return patches.length === 0 ? all : mapping(withValueAt(all, at, patches));
  }, raw);
  const problems = room() < 0 && withSecret.length > 0 ? [tooLargeText(withSecret)] : [];
  return { raw: split, plaintexts, patchFiles, problems };
}

export function writePatchFiles(directory: string, files: PatchFiles): void {
  for (const [path, text] of files) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    replaceFile(join(directory, path), text);
  }
}

function placeholderOf(entry: Mapping): string {
  return String(valueAt(entry, ['contents', 'secure']));
}

function manifestOf(entry: Mapping, plaintexts: Plaintexts): Manifest {
  const placeholder = placeholderOf(entry);
  return { name: String(entry['name']), placeholder, contents: plaintexts.get(placeholder) ?? '' };
}

/** The project may have the owner's own patches. With the digest in its name, a file replaces none of them. */
function patchFilePath(name: string, text: string): string {
  const digest = createHash('sha256').update(text).digest('hex').slice(0, 8);
  return `patches/${name.replaceAll(/[^\w-]/g, '-').slice(0, 60)}-${digest}.yaml`;
}

/** Talos appends the manifests of several patches. One patch for each keeps their order. */
function splitPatch(patch: Mapping, pathsByPlaceholder: Map<string, string>): unknown[] {
  const entries = mappingsInList(valueAt(patch, MANIFESTS));
  if (!entries.some((entry) => pathsByPlaceholder.has(placeholderOf(entry)))) return [patch];
  const rest = omit(patch, ['cluster']);
  const cluster = omit(mapping(patch['cluster']), ['inlineManifests']);
  if (Object.keys(cluster).length > 0) rest['cluster'] = cluster;
  const ofManifests = entries.map((entry) => {
    const path = pathsByPlaceholder.get(placeholderOf(entry));
    return path === undefined ? { cluster: { inlineManifests: [entry] } } : `@${path}`;
  });
  return Object.keys(rest).length > 0 ? [rest, ...ofManifests] : ofManifests;
}

function tooLargeText(names: string[]): string {
  return (
    `The stack file would exceed the 128 KiB that Pulumi can pass to a program, because these inline manifests have secrets ` +
    `and must be encrypted in it: ${named(names)}. Use talosctl to move their Secrets into a small manifest in ` +
    'cluster.inlineManifests first. That restarts nothing, and changes no object in Kubernetes.'
  );
}
