import { formatQuantity } from '@colonnade/contracts';
import { findClosestName } from '@colonnade/contracts/closest';
import { Argument, Command as Commander, CommanderError, Option } from 'commander';
import type { Command, CommandInput, OptionSpec } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { toAsciiIfPosixLocale } from './escape.ts';
import { findHelpSection, sortByHelpSection } from './help-sections.ts';
import { INLINE_SECRET_MESSAGE } from './input.ts';

export type ParsedCommandLine = { command: Command; input: CommandInput; globals: GlobalOptions };
export type GlobalOptions = {
  json: boolean;
  csv: boolean;
  profile: string | undefined;
  url: string | undefined;
};

/** Commander prints only help text. Its errors are thrown instead. */
const HELP_OUTPUT = {
  writeOut: (text: string) => process.stdout.write(toAsciiIfPosixLocale(process.stdout, text)),
  writeErr: () => {},
};

export const GLOBAL_OPTIONS = {
  json: { help: "print the API's JSON, with exact numbers" },
  csv: { help: 'print tables and fields as CSV' },
  profile: { value: 'NAME', help: 'profile to use instead of the current one' },
  url: { value: 'URL', help: 'address of pillar-api, overriding the profile' },
} satisfies Record<string, OptionSpec>;

const PROGRAM_NAME = 'colonnade';

/**
 * Parses a command line.
 * @returns undefined after printing the help or version
 * @throws ColonnadeError `misconfigured`, saying what is wrong and how to get help
 */
export async function parseCommandLine(
  commands: readonly Command[],
  version: string,
  argv: readonly string[],
): Promise<ParsedCommandLine | undefined> {
  let parsed: ParsedCommandLine | undefined;
  // Building commands is slow, so build only those that match. One source file can define several first words.
  const matchingCommands = commands.filter(({ path }) => path[0] === argv[0]);
  const program = buildProgram(
    matchingCommands.length > 0 ? matchingCommands : commands,
    version,
    (result) => {
      parsed = result;
    },
  );
  try {
    await program.parseAsync(argv[0] === 'help' ? rewriteHelpArgs(program, argv) : [...argv], {
      from: 'user',
    });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.exitCode === EXIT.ok) return undefined;
    // Commander checks options first, but an option may be unknown only because the command is.
    if (error.code === 'commander.unknownOption') assertKnownCommand(program, argv);
    // Keep option values out of the message, because they may be secrets.
    throw usageError(
      error.message
        .replace(/^error: /u, '')
        .replace(/^(unknown option '(?:--[^=]*=|-[^-](?!'))).*'/su, "$1…'"),
    );
  }
  return parsed;
}

/**
 * Rewrites "help COMMAND" as "COMMAND --help".
 * @throws ColonnadeError `misconfigured` if there is no such command
 */
function rewriteHelpArgs(program: Commander, words: readonly string[]): string[] {
  // Drop all options, because one could take "--help" as its value and the command would then run.
  const end = words.findIndex((word) => word.startsWith('-'));
  const topic = words.slice(1, end < 0 ? undefined : end);
  if (topic[0] !== 'help') assertKnownCommand(program, topic);
  return [...topic, '--help'];
}

/** @throws ColonnadeError `misconfigured` if the words name an unknown command in `group` or one of its subgroups */
function assertKnownCommand(group: Commander, [word, ...rest]: readonly string[]): void {
  if (word === undefined || word.startsWith('-') || group.commands.length === 0) return;
  const subcommand = group.commands.find((child) => child.name() === word);
  if (subcommand === undefined)
    throw usageError(`"${getFullName(group)}" has no command "${word}"; ${suggestCommand(group, word)}`);
  assertKnownCommand(subcommand, rest);
}

/** Suggests a command whose group was left out, or else one with a similar name. */
function suggestCommand(group: Commander, word: string): string {
  if (word === 'version' && group.parent === null) return 'did you mean "--version"?';
  const paths = listSubcommandPaths(group).filter((path) => path.at(-1) === word);
  const parentGroups = paths.map((path) => path.slice(0, -1).join(' ')).sort();
  if (parentGroups.length === 1) return `did you mean "${parentGroups[0]} ${word}"?`;
  if (parentGroups.length > 1) return `put one of these before it: ${parentGroups.join(', ')}`;
  const knownNames = group.commands.map((child) => child.name()).sort();
  const suggestion = findClosestName(word, knownNames);
  return suggestion === undefined ? `it has: ${knownNames.join(', ')}` : `did you mean "${suggestion}"?`;
}

function listSubcommandPaths(group: Commander): string[][] {
  return group.commands.flatMap((child) =>
    [[], ...listSubcommandPaths(child)].map((path) => [child.name(), ...path]),
  );
}

function buildProgram(
  commands: readonly Command[],
  version: string,
  onParsed: (parsed: ParsedCommandLine) => void,
): Commander {
  const program = configureGroup(
    new Commander(PROGRAM_NAME),
    'stores the pillars of Salt minions, and explains each value',
  );
  program.configureHelp({ sortSubcommands: false });
  program.version(version, '--version', 'print the version');
  for (const command of sortByHelpSection(commands)) {
    let parent = program;
    for (const [depth, word] of command.path.slice(0, -1).entries()) {
      const path = command.path.slice(0, depth + 1).join(' ');
      const existingGroup = parent.commands.find((child) => child.name() === word);
      parent = existingGroup ?? configureGroup(parent.command(word), findGroupSummary(commands, path));
    }
    addCommand(parent, command, onParsed);
  }
  for (const child of program.commands) child.helpGroup(`${findHelpSection(child.name()) ?? 'More'}:`);
  program.addHelpText(
    'after',
    `\nTry it on this host: ${PROGRAM_NAME} start\nUse an installation: ${PROGRAM_NAME} login --url https://…\nOptions and examples: ${PROGRAM_NAME} COMMAND --help`,
  );
  return program;
}

function findGroupSummary(commands: readonly Command[], groupName: string): string {
  return commands.find(({ group, path }) => group && path.slice(0, -1).join(' ') === groupName)?.group ?? '';
}

function configureGroup(command: Commander, summary: string): Commander {
  return command
    .description(summary)
    .exitOverride()
    .showSuggestionAfterError()
    .helpOption('-h, --help', 'show this help')
    .helpCommand(false)
    .configureHelp({ sortSubcommands: true, showGlobalOptions: false })
    .configureOutput(HELP_OUTPUT)
    .action((_options, self: Commander) => {
      assertKnownCommand(self, self.args);
      self.outputHelp();
      throw usageError(`"${getFullName(self)}" needs a command`);
    })
    .allowExcessArguments();
}

function addCommand(
  parent: Commander,
  command: Command,
  onParsed: (parsed: ParsedCommandLine) => void,
): void {
  const subcommand = parent
    .command(command.path.at(-1) ?? '')
    .summary(command.summary)
    .description([command.summary, command.details].filter((text) => text !== undefined).join('\n\n'))
    .exitOverride()
    .helpOption('-h, --help', 'show this help')
    .configureOutput(HELP_OUTPUT)
    // Leave extra arguments to `assertNoExtraArguments`, because it suggests a fix and Commander only counts them.
    .allowExcessArguments();
  for (const [name, spec] of Object.entries(command.args)) {
    const dots = spec.repeat ? '...' : '';
    subcommand.addArgument(new Argument(spec.optional ? `[${name}${dots}]` : `<${name}${dots}>`, spec.help));
  }
  for (const [name, spec] of Object.entries(command.options)) {
    const option = toCommanderOption(name, spec);
    subcommand.addOption(option);
    if (spec.alias !== undefined)
      subcommand.addOption(
        new Option(`--${spec.alias}`).hideHelp().implies({ [option.attributeName()]: true }),
      );
  }
  if (takesOnlySecrets(command.options))
    subcommand.addOption(new Option('--value [VALUE]').hideHelp()).on('option:value', () => {
      throw usageError(INLINE_SECRET_MESSAGE);
    });
  subcommand.optionsGroup('Global options:');
  for (const [name, spec] of Object.entries<OptionSpec>(GLOBAL_OPTIONS))
    subcommand.addOption(toCommanderOption(name, spec));
  subcommand.addHelpText('after', `\n${formatExamples(command)}`);
  subcommand.action((...actionArgs: unknown[]) => {
    const options = subcommand.opts() as Record<string, unknown>;
    const args = Object.fromEntries(Object.keys(command.args).map((name, i) => [name, actionArgs[i]]));
    const getOption = (name: string) => options[toCommanderOption(name, { help: '' }).attributeName()];
    assertRequiredOptions(command, getOption);
    assertNoExtraArguments(command, subcommand.args);
    if (getOption('json') && getOption('csv')) throw usageError('use either --json or --csv, not both');
    const values = Object.entries(command.options).map(([name, spec]) => {
      return [name, getOption(name) ?? (spec.repeat ? [] : spec.value === undefined ? false : undefined)];
    });
    onParsed({
      command,
      input: { args, options: Object.fromEntries(values) } as CommandInput,
      globals: {
        json: getOption('json') === true,
        csv: getOption('csv') === true,
        profile: getOption('profile') as string | undefined,
        url: getOption('url') as string | undefined,
      },
    });
  });
}

/**
 * Commander's own check runs before it looks for unknown options, so it would hide a misspelled one.
 * @throws ColonnadeError `misconfigured` if a required option is missing
 */
function assertRequiredOptions({ options }: Command, getOption: (name: string) => unknown): void {
  for (const [name, spec] of Object.entries(options))
    if (spec.required && getOption(name) === undefined)
      throw usageError(`required option '${toCommanderOption(name, spec).flags}' not specified`);
}

/** @throws ColonnadeError `misconfigured` if there are too many arguments */
function assertNoExtraArguments({ path, args, options }: Command, words: readonly string[]): void {
  const names = Object.keys(args);
  const extra = words[names.length];
  if (extra === undefined || Object.values(args).some(({ repeat }) => repeat)) return;
  const expectedArgs = names.length === 0 ? 'no argument' : names.map((name) => name.toUpperCase()).join(' ');
  const suggestedOption = Object.keys(options).find((name) => options[name]?.orArgument);
  // Keep the value out of the message, because it may be a secret.
  const option =
    suggestedOption === 'value'
      ? '--value'
      : `--${suggestedOption} ${/\s/u.test(extra) ? `"${extra}"` : extra}`;
  const secretHint = takesOnlySecrets(options) ? `; ${INLINE_SECRET_MESSAGE}` : '';
  const hint = suggestedOption === undefined ? secretHint : `; did you mean ${option}?`;
  const count = words.length - names.length;
  throw usageError(
    `${formatQuantity(count, 'argument')} too many: "${[PROGRAM_NAME, ...path].join(' ')}" takes ${expectedArgs}${hint}`,
  );
}

/** Whether a command reads a value but deliberately has no --value option. */
function takesOnlySecrets(options: Command['options']): boolean {
  return 'value-file' in options && !('value' in options);
}

function toCommanderOption(name: string, spec: OptionSpec): Option {
  const short = spec.short === undefined ? '' : `-${spec.short}, `;
  const option = new Option(
    `${short}--${name}${spec.value === undefined ? '' : ` <${spec.value}>`}`,
    spec.required ? `${spec.help} (required)` : spec.help,
  );
  // Otherwise Commander would treat --no-values as the negation of a flag that is on by default.
  option.negate = false;
  if (spec.choices !== undefined) option.choices([...spec.choices]);
  if (spec.repeat) {
    const allowed = spec.choices;
    option.argParser((text: string, before: readonly string[] | undefined) => {
      if (allowed !== undefined && !allowed.includes(text)) {
        throw usageError(`--${name}: "${text}" is not one of ${allowed.join(', ')}`);
      }
      return [...(before ?? []), text];
    });
  } else if (spec.value !== undefined) {
    const checkChoice = option.parseArg;
    option.argParser((text: string, before: string | undefined) => {
      // Commander would keep only the last value. Neither is quoted, because they may be secrets.
      if (before !== undefined && before !== text)
        throw usageError(`--${name} was given more than once, but takes only one value`);
      return checkChoice?.(text, text) ?? text;
    });
  }
  return option;
}

function formatExamples(command: Command): string {
  const lines = command.examples.map(
    ([line, description]) => `  # ${description}\n  ${formatExampleCommand(line)}`,
  );
  return `Examples:\n${lines.join('\n')}`;
}

/** Prefixes an example with `colonnade`, unless it already contains the command, as a pipeline does. */
export function formatExampleCommand(line: string): string {
  return /(?:^|[ (])colonnade /u.test(line) ? line : `${PROGRAM_NAME} ${line}`;
}

function getFullName(command: Commander): string {
  const words: string[] = [];
  for (let current: Commander | null = command; current !== null; current = current.parent)
    words.unshift(current.name());
  return words.join(' ');
}
