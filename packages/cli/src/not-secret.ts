// A command that has --not-secret asks pillar-api to refuse the values that look like secrets.
import type { Command, CommandInput, OptionSpec } from './command.ts';

export const NOT_SECRET_OPTION = {
  'not-secret': { help: 'store it readable, even if it looks like a secret' },
} satisfies Record<string, OptionSpec>;

/** Returns the globs of the paths that are not secret, or undefined if the command brings no new values. */
export function parseNotSecretOption(command: Command, { options }: CommandInput): string[] | undefined {
  if (!Object.hasOwn(command.options, 'not-secret')) return undefined;
  const given = options['not-secret'];
  if (Array.isArray(given)) return given;
  return given === true ? ['*'] : [];
}
