import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, parseAllDocuments } from 'yaml';
import { labRoot } from '../../locations.js';
import { text } from '../protocol/read-value.js';
import type { PropertyMap } from '../protocol/values.js';
import type { KubeObject } from './client.js';

export interface Chart {
  name: string;
  version: string;
  objects: KubeObject[];
}

/**
 * Loads a Helm chart from a folder. Every registry has the charts of the lab, in every version, unless
 * PROX_OPS_PLUGIN_REGISTRIES_DOWN is set. Templates must be plain
 * manifests, because the lab does not run Helm's templates.
 * @throws Error with the real provider's message if the chart cannot be loaded.
 */
export function loadChart({ chart, version }: PropertyMap): Chart {
  const [, name] = /^oci:\/\/.+\/([^/]+)$/.exec(text(chart)) ?? [];
  if (name === undefined) return readChart(text(chart));
  const folder = join(labRoot(), 'charts', name);
  if (process.env['PROX_OPS_PLUGIN_REGISTRIES_DOWN'] || !existsSync(folder))
    throw new Error(`failed to download "${text(chart)}" at version "${text(version)}"`);
  return { ...readChart(folder), version: text(version) };
}

function readChart(path: string): Chart {
  const description = join(path, 'Chart.yaml');
  if (!existsSync(description)) throw new Error(`path "${path}" not found`);
  const { name, version } = parse(readFileSync(description, 'utf8')) as { name: string; version: string };
  const templates = join(path, 'templates');
  return { name, version, objects: readdirSync(templates).flatMap((file) => readManifests(join(templates, file))) };
}

function readManifests(file: string): KubeObject[] {
  const text = readFileSync(file, 'utf8');
  if (text.includes('{{'))
    throw new Error(`${file}: expected a plain manifest, found a template, which the lab's plugin does not support`);
  return parseAllDocuments(text).map((document) => document.toJS() as KubeObject);
}
