import type { ArgumentSpec, Command } from '../../packages/cli/src/command.ts';
import { loadCommands } from '../../packages/cli/src/commands.ts';
import { EXIT, EXIT_MEANING } from '../../packages/cli/src/errors.ts';
import { ENVIRONMENT_VARIABLE_HELP } from '../../packages/cli/src/host/profiles.ts';
import { HELP_SECTIONS } from '../../packages/cli/src/terminal/help-sections.ts';
import { inlineCode, renderPage, renderTable } from './markdown.ts';

const COMMANDS = await loadCommands();

export function renderCommandsPage(): string {
  const exits = Object.entries(EXIT_MEANING).map(([name, meaning]) => [
    String(EXIT[name as keyof typeof EXIT]),
    meaning,
  ]);
  const variables = Object.entries(ENVIRONMENT_VARIABLE_HELP).map(([name, meaning]) => [
    inlineCode(name),
    meaning,
  ]);
  return renderPage(
    'Commands',
    "Run `colonnade COMMAND --help` for a command's options and examples. See [The command line](../pillars/command-line.md) for profiles, output formats and how to refer to a pillar.",
    ...Object.entries(HELP_SECTIONS).flatMap(([task, firstWords]) => [
      `## ${task}`,
      renderTable(
        ['command', 'what it does'],
        firstWords.flatMap((word) => COMMANDS.filter(({ path }) => path[0] === word)).map(toRow),
      ),
    ]),
    '## Exit codes',
    renderTable(['code', 'meaning'], exits),
    '## Environment variables',
    renderTable(['variable', 'meaning'], variables),
  );
}

function toRow(command: Command): readonly string[] {
  const args = Object.entries(command.args).map(([name, spec]) => formatArgument(name, spec));
  return [inlineCode(['colonnade', ...command.path, ...args].join(' ')), command.summary];
}

function formatArgument(name: string, { optional, repeat }: ArgumentSpec): string {
  const text = `${name.toUpperCase()}${repeat ? '…' : ''}`;
  return optional ? `[${text}]` : text;
}
