import type { Content } from './store.js';
import { TYPES, definitionSpec, type ResourceType } from './types.js';

const DEFINITIONS = new Map(
  Object.values(TYPES).map((type): [string, Content] => {
    const spec = definitionSpec(type);
    const columns = spec.columns.map(([name, path]) => ({ name, path }));
    return [
      type.type.toLowerCase(),
      {
        yaml: {
          type: spec.type,
          displayType: spec.display,
          defaultNamespace: spec.namespace,
          aliases: spec.aliases,
          allAliases: spec.allAliases,
          printColumns: columns.map(({ name, path }) => ({ name, jsonPath: path })),
        },
        proto: {
          resource_type: spec.type,
          display_type: spec.display,
          default_namespace: spec.namespace,
          aliases: spec.aliases,
          all_aliases: spec.allAliases,
          print_columns: columns.map(({ name, path }) => ({ name, json_path: path })),
        },
      },
    ];
  }),
);

/** The ResourceDefinitions of these types, by id. Clients find a type only through its definition. */
export function definitions(types: ResourceType[]): ReadonlyMap<string, Content> {
  return new Map(types.map(({ type }) => type.toLowerCase()).map((id) => [id, DEFINITIONS.get(id)!]));
}
