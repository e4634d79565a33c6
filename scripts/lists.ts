// Generates the lists of operations, routes, commands and settings from their folders, so that new files don't have to
// be registered by hand. It also embeds the Salt module that `render` writes.
import { readdirSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { Command } from '../packages/cli/src/command.ts';
import type { Operation } from '../packages/contracts/src/index.ts';

const root = path.dirname(import.meta.dirname);
const HEADER = '// Written by `npm run generate`.';

/** The order in which documents list operations and tests run their examples. Any others come after these. */
const FIRST_OPERATIONS = [
  'PILLAR',
  'HISTORY',
  'SEARCH',
  'BULK',
  'REVEAL',
  'COLLECTION',
  'MASTER',
  'SERVICE',
  'SUBSCRIPTION',
  'IDENTITY',
  'SHARED_FILE',
  'TEMPLATE',
  'TASK',
  'MINION',
  'INVENTORY',
  'TOKEN',
  'KEY',
  'SELF',
  'EXPLAIN',
  'OVERVIEW',
  'HOOK',
].map((kind) => `${kind}_OPERATIONS`);

/** Each writer receives the folder of its list. Operations come first, because routes and commands import them. */
const WRITERS: Readonly<Record<string, (folder: string) => Promise<string>>> = {
  async 'packages/contracts/src/http/index.generated.ts'(folder) {
    const files = listSources(folder);
    const { imports, names } = await findExports(folder, files, (name) => name.endsWith('_OPERATIONS'));
    const ordered = new Set([...FIRST_OPERATIONS.filter((name) => names.includes(name)), ...names]);
    return formatFile([
      ...imports,
      '',
      ...files.map((file) => `export * from './${file}';`),
      '',
      '/** Every operation of the HTTP API. */',
      'export const OPERATIONS = [',
      ...[...ordered].map((name) => `  ...${name},`),
      '] as const;',
      '',
      '/** `DELETE /services/:id` */',
      "export type OperationName = (typeof OPERATIONS)[number]['name'];",
    ]);
  },
  async 'packages/api-client/src/traits.generated.ts'() {
    const { OPERATIONS }: { OPERATIONS: readonly Operation[] } = await import(
      '../packages/contracts/src/index.ts'
    );
    const formatNames = (predicate: (operation: Operation) => unknown) =>
      OPERATIONS.filter(predicate).map(({ name }) => `  '${name}',`);
    return formatFile([
      '// Clients read these traits of the operations here, because building the schemas is slow.',
      '',
      '/** The operations whose writes a protection may hold. */',
      'export const REVIEWABLE: ReadonlySet<string> = new Set([',
      ...formatNames(({ reviewable }) => reviewable),
      ']);',
      '',
      '/** The operations that check references before they write, unless their query has `force`. */',
      'export const FORCEABLE: ReadonlySet<string> = new Set([',
      ...formatNames(({ query }) => 'shape' in query && Object.hasOwn(query.shape as object, 'force')),
      ']);',
      '',
      '/** For each operation that takes If-Match, the path of the record with that ETag. */',
      'export const ETAG_PATHS: ReadonlyMap<string, string> = new Map([',
      ...OPERATIONS.flatMap(({ name, ifMatch }) => (ifMatch ? `  ['${name}', '${ifMatch}'],` : [])),
      ']);',
    ]);
  },
  async 'services/pillar-api/src/routes/index.generated.ts'(folder) {
    const { imports, names } = await findExports(folder, listSources(folder), (name) =>
      name.endsWith('Routes'),
    );
    return formatFile([
      "import type { OpenRoute, Route } from '../http/route.ts';",
      "import type { RouteDeps } from './deps.ts';",
      ...imports,
      '',
      '/** The route of every operation. */',
      'export const allRoutes = (deps: RouteDeps): readonly (Route | OpenRoute)[] => [',
      ...names.map((name) => `  ...${name}(deps),`),
      '];',
    ]);
  },
  async 'packages/cli/src/commands.generated.ts'(folder) {
    const files = ['files', 'host', 'policies', 'render', 'resources'].flatMap((subfolder) =>
      listSources(folder, subfolder),
    );
    const rows: string[] = [];
    for (const file of files) {
      for (const [name, value] of Object.entries<unknown>(await import(path.join(folder, file)))) {
        const commands = [value].flat().filter(isCommand);
        if (commands.length === 0) continue;
        const firstWords = [...new Set(commands.map((command) => `'${command.path[0]}'`))];
        rows.push(`  [[${firstWords.join(', ')}], async () => (await import('./${file}')).${name}],`);
      }
    }
    return formatFile([
      "import type { Command } from './command.ts';",
      '',
      'type Source = readonly [firstWords: string[], load: () => Promise<Command | readonly Command[]>];',
      '',
      'export const COMMAND_SOURCES: readonly Source[] = [',
      ...rows,
      '];',
    ]);
  },
  async 'packages/cli/src/render/lookup-module.generated.ts'() {
    const file = 'infra/salt/standalone/colonnade.py';
    const source = await readFile(path.join(root, file), 'utf8');
    return formatFile([
      `/** A copy of ${file}, which the single-file CLI cannot read from disk. */`,
      `export const LOOKUP_MODULE_SOURCE = \`${source.replaceAll(/[\\`$]/gu, '\\$&')}\`;`,
    ]);
  },
  async 'packages/embedded/src/setting-names.generated.ts'() {
    const { SERVICE_SETTINGS } = await import('./reference/settings.ts');
    const lists = Object.entries(SERVICE_SETTINGS).flatMap(([service, settings]) => [
      `  '${service}': [`,
      ...Object.values(settings)
        .flatMap(({ env, secret }) => (secret ? [env, `${env}_FILE`] : [env]))
        .map((name) => `    '${name}',`),
      '  ],',
    ]);
    return formatFile(['export const SETTING_NAMES = {', ...lists, '} as const;']);
  },
};

/** The generated lists, by their path in the repository. */
export const GENERATED_LISTS: Readonly<Record<string, () => Promise<string>>> = Object.fromEntries(
  Object.entries(WRITERS).map(([file, write]) => [file, () => write(path.join(root, path.dirname(file)))]),
);

function listSources(folder: string, subfolder = '.'): string[] {
  return readdirSync(path.join(folder, subfolder))
    .filter((name) => /^[\w-]+\.ts$/u.test(name))
    .map((name) => path.posix.join(subfolder, name))
    .sort();
}

/** Returns the matching exports of the files, and import statements for them. */
async function findExports(
  folder: string,
  files: readonly string[],
  isMatch: (name: string) => boolean,
): Promise<{ imports: string[]; names: string[] }> {
  const imports: string[] = [];
  const names: string[] = [];
  for (const file of files) {
    const exported: Record<string, unknown> = await import(path.join(folder, file));
    const matchingNames = Object.keys(exported).filter(isMatch);
    if (matchingNames.length > 0) imports.push(`import { ${matchingNames.join(', ')} } from './${file}';`);
    names.push(...matchingNames);
  }
  return { imports, names };
}

function isCommand(value: unknown): value is Command {
  return typeof value === 'object' && value !== null && 'examples' in value && 'run' in value;
}

function formatFile(lines: readonly string[]): string {
  return `${[HEADER, ...lines].join('\n')}\n`;
}
