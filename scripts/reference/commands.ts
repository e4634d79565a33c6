import type { ArgumentSpec, Command } from '../../packages/cli/src/command.ts';
import { loadCommands } from '../../packages/cli/src/commands.ts';
import { EXIT, EXIT_MEANING } from '../../packages/cli/src/errors.ts';
import { ENVIRONMENT } from '../../packages/cli/src/host/profiles.ts';
import { TASKS } from '../../packages/cli/src/terminal/tasks.ts';
import { code, page, table } from './markdown.ts';

const COMMANDS = await loadCommands();

export function commandsPage(): string {
  const exits = Object.entries(EXIT_MEANING).map(([name, meaning]) => [
    String(EXIT[name as keyof typeof EXIT]),
    meaning,
  ]);
  const variables = Object.entries(ENVIRONMENT).map(([name, meaning]) => [code(name), meaning]);
  return page(
    'Commands',
    "Run `colonnade COMMAND --help` for a command's options and examples. See [The command line](../pillars/command-line.md) for profiles, output formats and how to refer to a pillar.",
    ...Object.entries(TASKS).flatMap(([task, firstWords]) => [
      `## ${task}`,
      table(
        ['command', 'what it does'],
        firstWords.flatMap((word) => COMMANDS.filter(({ path }) => path[0] === word)).map(toRow),
      ),
    ]),
    '## Exit codes',
    table(['code', 'meaning'], exits),
    '## Environment variables',
    table(['variable', 'meaning'], variables),
  );
}

function toRow(command: Command): readonly string[] {
  const args = Object.entries(command.args).map(([name, spec]) => formatArgument(name, spec));
  return [code(['colonnade', ...command.path, ...args].join(' ')), command.summary];
}

function formatArgument(name: string, { optional, repeat }: ArgumentSpec): string {
  const text = `${name.toUpperCase()}${repeat ? '…' : ''}`;
  return optional ? `[${text}]` : text;
}
