// Generates the lists of operations, routes, commands and settings from their folders, so that new files don't have to
// be registered by hand.
import { readdirSync } from 'node:fs';
import path from 'node:path';
import type { Command } from '../packages/cli/src/command.ts';
import type { Operation } from '../packages/contracts/src/index.ts';

const root = path.dirname(import.meta.dirname);
const HEAD = '// Written by `npm run generate`.';

/** The order in which documents list operations and tests run their examples. Any others come after these. */
const FIRST_OPERATIONS = [
  ...['PILLAR', 'HISTORY', 'SEARCH', 'BULK', 'REVEAL', 'COLLECTION', 'MASTER', 'SERVICE', 'SUBSCRIPTION'],
  ...['IDENTITY', 'SHARED_FILE', 'TEMPLATE', 'TASK', 'MINION', 'INVENTORY', 'TOKEN', 'KEY', 'SELF'],
  ...['EXPLAIN', 'OVERVIEW', 'HOOK'],
].map((kind) => `${kind}_OPERATIONS`);

/** Each writer receives the folder of its list. Operations come first, because routes and commands import them. */
const WRITERS: Readonly<Record<string, (folder: string) => Promise<string>>> = {
  async 'packages/contracts/src/http/index.generated.ts'(folder) {
    const files = sourcesIn(folder);
    const { imports, names } = await findExports(folder, files, (name) => name.endsWith('_OPERATIONS'));
    const ordered = new Set([...FIRST_OPERATIONS.filter((name) => names.includes(name)), ...names]);
    return textOf([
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
    const namesOf = (has: (one: Operation) => unknown) =>
      OPERATIONS.filter(has).map(({ name }) => `  '${name}',`);
    return textOf([
      '// Clients read these traits of the operations here, because building the schemas is slow.',
      '',
      '/** The operations whose writes a protection may hold. */',
      'export const REVIEWABLE: ReadonlySet<string> = new Set([',
      ...namesOf(({ reviewable }) => reviewable),
      ']);',
      '',
      '/** The operations that check references before they write, unless their query has `force`. */',
      'export const FORCEABLE: ReadonlySet<string> = new Set([',
      ...namesOf(({ query }) => 'shape' in query && Object.hasOwn(query.shape as object, 'force')),
      ']);',
      '',
      '/** For each operation that takes If-Match, the path of the record with that ETag. */',
      'export const ETAG_PATHS: ReadonlyMap<string, string> = new Map([',
      ...OPERATIONS.flatMap(({ name, ifMatch }) => (ifMatch ? `  ['${name}', '${ifMatch}'],` : [])),
      ']);',
    ]);
  },
  async 'services/pillar-api/src/routes/index.generated.ts'(folder) {
    const { imports, names } = await findExports(folder, sourcesIn(folder), (name) =>
      name.endsWith('Routes'),
    );
    return textOf([
      "import type { OpenRoute, Route } from '../http/route.ts';",
      "import type { Parts } from './parts.ts';",
      ...imports,
      '',
      '/** The route of every operation. */',
      'export const allRoutes = (parts: Parts): readonly (Route | OpenRoute)[] => [',
      ...names.map((name) => `  ...${name}(parts),`),
      '];',
    ]);
  },
  async 'packages/cli/src/commands.generated.ts'(folder) {
    const files = ['files', 'host', 'policies', 'render', 'resources'].flatMap((below) =>
      sourcesIn(folder, below),
    );
    const rows: string[] = [];
    for (const file of files) {
      for (const [name, value] of Object.entries<unknown>(await import(path.join(folder, file)))) {
        const commands = [value].flat().filter(isCommand);
        if (commands.length === 0) continue;
        const words = [...new Set(commands.map((one) => `'${one.path[0]}'`))];
        rows.push(`  [[${words.join(', ')}], async () => (await import('./${file}')).${name}],`);
      }
    }
    return textOf([
      "import type { Command } from './command.ts';",
      '',
      'type Source = readonly [firstWords: string[], load: () => Promise<Command | readonly Command[]>];',
      '',
      'export const COMMAND_SOURCES: readonly Source[] = [',
      ...rows,
      '];',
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
    return textOf(['export const SETTING_NAMES = {', ...lists, '} as const;']);
  },
};

/** The generated lists, by their path in the repository. */
export const LISTS: Readonly<Record<string, () => Promise<string>>> = Object.fromEntries(
  Object.entries(WRITERS).map(([file, write]) => [file, () => write(path.join(root, path.dirname(file)))]),
);

function sourcesIn(folder: string, below = '.'): string[] {
  return readdirSync(path.join(folder, below))
    .filter((name) => /^[\w-]+\.ts$/u.test(name))
    .map((name) => path.posix.join(below, name))
    .sort();
}

/** Returns the matching exports of the files, and import statements for them. */
async function findExports(
  folder: string,
  files: readonly string[],
  isWanted: (name: string) => boolean,
): Promise<{ imports: string[]; names: string[] }> {
  const imports: string[] = [];
  const names: string[] = [];
  for (const file of files) {
    const exported: Record<string, unknown> = await import(path.join(folder, file));
    const wanted = Object.keys(exported).filter(isWanted);
    if (wanted.length > 0) imports.push(`import { ${wanted.join(', ')} } from './${file}';`);
    names.push(...wanted);
  }
  return { imports, names };
}

function isCommand(value: unknown): value is Command {
  return typeof value === 'object' && value !== null && 'examples' in value && 'run' in value;
}

function textOf(lines: readonly string[]): string {
  return `${[HEAD, ...lines].join('\n')}\n`;
}
