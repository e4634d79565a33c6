import { quantity } from '@colonnade/contracts';
import { closest } from '@colonnade/contracts/closest';
import { Argument, Command as Commander, CommanderError, Option } from 'commander';
import type { Command, Given, OptionSpec } from '../command.ts';
import { EXIT, usageError } from '../errors.ts';
import { forLocale } from './escape.ts';
import { SECRET_IN_COMMAND_LINE } from './input.ts';
import { sortByTask, taskOf } from './tasks.ts';

export type Parsed = { command: Command; given: Given; globals: Globals };
export type Globals = { json: boolean; csv: boolean; profile: string | undefined; url: string | undefined };

/** Commander prints only help text. Its errors are thrown instead. */
const HELP_OUTPUT = {
  writeOut: (text: string) => process.stdout.write(forLocale(process.stdout, text)),
  writeErr: () => {},
};

export const GLOBAL_OPTIONS = {
  json: { help: "print the API's JSON, with exact numbers" },
  csv: { help: 'print tables and fields as CSV' },
  profile: { value: 'NAME', help: 'profile to use instead of the current one' },
  url: { value: 'URL', help: 'address of pillar-api, overriding the profile' },
} satisfies Record<string, OptionSpec>;

const NAME = 'colonnade';

/**
 * Parses a command line.
 * @returns undefined after printing the help or version
 * @throws ColonnadeError `misconfigured`, saying what is wrong and how to get help
 */
export async function parse(
  commands: readonly Command[],
  version: string,
  words: readonly string[],
): Promise<Parsed | undefined> {
  let parsed: Parsed | undefined;
  // Building commands is slow, so build only those that match. One source file can define several first words.
  const named = commands.filter(({ path }) => path[0] === words[0]);
  const program = buildProgram(named.length > 0 ? named : commands, version, (found) => {
    parsed = found;
  });
  try {
    await program.parseAsync(words[0] === 'help' ? helpWords(program, words) : [...words], { from: 'user' });
  } catch (thrown) {
    if (!(thrown instanceof CommanderError)) throw thrown;
    if (thrown.exitCode === EXIT.ok) return undefined;
    // Commander checks options first, but an option may be unknown only because the command is.
    if (thrown.code === 'commander.unknownOption') refuseUnknownCommand(program, words);
    // Keep option values out of the message, because they may be secrets.
    throw usageError(
      thrown.message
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
function helpWords(program: Commander, words: readonly string[]): string[] {
  // Drop all options, because one could take "--help" as its value and the command would then run.
  const end = words.findIndex((word) => word.startsWith('-'));
  const topic = words.slice(1, end < 0 ? undefined : end);
  if (topic[0] !== 'help') refuseUnknownCommand(program, topic);
  return [...topic, '--help'];
}

/** @throws ColonnadeError `misconfigured` if the words name an unknown command in `group` or one of its subgroups */
function refuseUnknownCommand(group: Commander, [word, ...rest]: readonly string[]): void {
  if (word === undefined || word.startsWith('-') || group.commands.length === 0) return;
  const named = group.commands.find((one) => one.name() === word);
  if (named === undefined)
    throw usageError(`"${fullName(group)}" has no command "${word}"; ${hintFor(group, word)}`);
  refuseUnknownCommand(named, rest);
}

/** Suggests a command whose group was left out, or else one with a similar name. */
function hintFor(group: Commander, word: string): string {
  if (word === 'version' && group.parent === null) return 'did you mean "--version"?';
  const paths = pathsBelow(group).filter((path) => path.at(-1) === word);
  const owners = paths.map((path) => path.slice(0, -1).join(' ')).sort();
  if (owners.length === 1) return `did you mean "${owners[0]} ${word}"?`;
  if (owners.length > 1) return `put one of these before it: ${owners.join(', ')}`;
  const known = group.commands.map((one) => one.name()).sort();
  const meant = closest(word, known);
  return meant === undefined ? `it has: ${known.join(', ')}` : `did you mean "${meant}"?`;
}

function pathsBelow(group: Commander): string[][] {
  return group.commands.flatMap((one) => [[], ...pathsBelow(one)].map((path) => [one.name(), ...path]));
}

function buildProgram(
  commands: readonly Command[],
  version: string,
  chosen: (parsed: Parsed) => void,
): Commander {
  const program = configure(
    new Commander(NAME),
    'stores the pillars of Salt minions, and explains each value',
  );
  program.configureHelp({ sortSubcommands: false });
  program.version(version, '--version', 'print the version');
  for (const command of sortByTask(commands)) {
    let parent = program;
    for (const [depth, word] of command.path.slice(0, -1).entries()) {
      const path = command.path.slice(0, depth + 1).join(' ');
      const known = parent.commands.find((one) => one.name() === word);
      parent = known ?? configure(parent.command(word), groupText(commands, path));
    }
    addCommand(parent, command, chosen);
  }
  for (const one of program.commands) one.helpGroup(`${taskOf(one.name()) ?? 'More'}:`);
  program.addHelpText(
    'after',
    `\nTry it on this host: ${NAME} start\nUse an installation: ${NAME} login --url https://…\nOptions and examples: ${NAME} COMMAND --help`,
  );
  return program;
}

function groupText(commands: readonly Command[], words: string): string {
  return commands.find(({ group, path }) => group && path.slice(0, -1).join(' ') === words)?.group ?? '';
}

function configure(command: Commander, summary: string): Commander {
  return command
    .description(summary)
    .exitOverride()
    .showSuggestionAfterError()
    .helpOption('-h, --help', 'show this help')
    .helpCommand(false)
    .configureHelp({ sortSubcommands: true, showGlobalOptions: false })
    .configureOutput(HELP_OUTPUT)
    .action((_options, self: Commander) => {
      refuseUnknownCommand(self, self.args);
      self.outputHelp();
      throw usageError(`"${fullName(self)}" needs a command`);
    })
    .allowExcessArguments();
}

function addCommand(parent: Commander, command: Command, chosen: (parsed: Parsed) => void): void {
  const made = parent
    .command(command.path.at(-1) ?? '')
    .summary(command.summary)
    .description([command.summary, command.details].filter((text) => text !== undefined).join('\n\n'))
    .exitOverride()
    .helpOption('-h, --help', 'show this help')
    .configureOutput(HELP_OUTPUT)
    // Let refuseExtra handle extra arguments, because it suggests a fix and Commander only reports their number.
    .allowExcessArguments();
  for (const [name, spec] of Object.entries(command.args)) {
    const dots = spec.repeat ? '...' : '';
    made.addArgument(new Argument(spec.optional ? `[${name}${dots}]` : `<${name}${dots}>`, spec.help));
  }
  for (const [name, spec] of Object.entries(command.options)) {
    const option = asOption(name, spec);
    made.addOption(option);
    if (spec.alias !== undefined)
      made.addOption(new Option(`--${spec.alias}`).hideHelp().implies({ [option.attributeName()]: true }));
  }
  if (takesOnlySecrets(command.options))
    made.addOption(new Option('--value [VALUE]').hideHelp()).on('option:value', () => {
      throw usageError(SECRET_IN_COMMAND_LINE);
    });
  made.optionsGroup('Global options:');
  for (const [name, spec] of Object.entries<OptionSpec>(GLOBAL_OPTIONS)) made.addOption(asOption(name, spec));
  made.addHelpText('after', `\n${examplesText(command)}`);
  made.action((...all: unknown[]) => {
    const options = made.opts() as Record<string, unknown>;
    const args = Object.fromEntries(Object.keys(command.args).map((name, i) => [name, all[i]]));
    const read = (name: string) => options[asOption(name, { help: '' }).attributeName()];
    refuseMissing(command, read);
    refuseExtra(command, made.args);
    if (read('json') && read('csv')) throw usageError('use either --json or --csv, not both');
    const values = Object.entries(command.options).map(([name, spec]) => {
      return [name, read(name) ?? (spec.repeat ? [] : spec.value === undefined ? false : undefined)];
    });
    chosen({
      command,
      given: { args, options: Object.fromEntries(values) } as Given,
      globals: {
        json: read('json') === true,
        csv: read('csv') === true,
        profile: read('profile') as string | undefined,
        url: read('url') as string | undefined,
      },
    });
  });
}

/**
 * Commander's own check runs before it looks for unknown options, so it would hide a misspelled one.
 * @throws ColonnadeError `misconfigured` if a required option is missing
 */
function refuseMissing({ options }: Command, read: (name: string) => unknown): void {
  for (const [name, spec] of Object.entries(options))
    if (spec.required && read(name) === undefined)
      throw usageError(`required option '${asOption(name, spec).flags}' not specified`);
}

/** @throws ColonnadeError `misconfigured` if there are too many arguments */
function refuseExtra({ path, args, options }: Command, words: readonly string[]): void {
  const names = Object.keys(args);
  const extra = words[names.length];
  if (extra === undefined || Object.values(args).some(({ repeat }) => repeat)) return;
  const takes = names.length === 0 ? 'no argument' : names.map((name) => name.toUpperCase()).join(' ');
  const meant = Object.keys(options).find((name) => options[name]?.orArgument);
  // Keep the value out of the message, because it may be a secret.
  const option = meant === 'value' ? '--value' : `--${meant} ${/\s/u.test(extra) ? `"${extra}"` : extra}`;
  const ofSecret = takesOnlySecrets(options) ? `; ${SECRET_IN_COMMAND_LINE}` : '';
  const hint = meant === undefined ? ofSecret : `; did you mean ${option}?`;
  const count = words.length - names.length;
  throw usageError(
    `${quantity(count, 'argument')} too many: "${[NAME, ...path].join(' ')}" takes ${takes}${hint}`,
  );
}

/** Whether a command reads a value but deliberately has no --value option. */
function takesOnlySecrets(options: Command['options']): boolean {
  return 'value-file' in options && !('value' in options);
}

function asOption(name: string, spec: OptionSpec): Option {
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
  }
  return option;
}

function examplesText(command: Command): string {
  const lines = command.examples.map(([line, what]) => `  # ${what}\n  ${commandLine(line)}`);
  return `Examples:\n${lines.join('\n')}`;
}

/** Prefixes an example with `colonnade`, unless it already contains the command, as a pipeline does. */
export function commandLine(line: string): string {
  return /(?:^|[ (])colonnade /u.test(line) ? line : `${NAME} ${line}`;
}

function fullName(command: Commander): string {
  const words: string[] = [];
  for (let at: Commander | null = command; at !== null; at = at.parent) words.unshift(at.name());
  return words.join(' ');
}
