// Derives a `secret` command from the command that does the same for any pillar.
import { type Command, type CommandInput, listCommandApiOperations } from '../command.ts';
import type { Session } from '../session.ts';
import { HISTORY_COMMANDS } from './history.ts';
import { PILLAR_ROTATION_COMMANDS } from './pillar-rotate.ts';
import { PILLAR_SECRET_COMMANDS } from './pillar-secrets.ts';
import { PILLAR_VALUE_COMMANDS } from './pillar-values.ts';
import { PILLAR_COMMANDS } from './pillars.ts';
import { SECRET_SCOPE_OPTIONS, type SecretOptions } from './secret-scope.ts';
import { TARGET_OPTIONS } from './target.ts';
import { UNDO_COMMANDS } from './undo.ts';

export type SecretInput = {
  name: string;
  args: CommandInput['args'];
  options: SecretOptions & CommandInput['options'];
};
export type RunOriginal = (session: Session, args: CommandInput['args'], options?: object) => Promise<void>;
type Alias = Pick<Command, 'group' | 'summary' | 'details' | 'examples'> & {
  args?: Command['args'];
  options?: Command['options'];
  /** The options of the original command that make no sense for a lookup secret. */
  omits?: readonly string[];
  run(session: Session, input: SecretInput, runOriginal: RunOriginal): Promise<void>;
};

const ORIGINALS = [
  ...PILLAR_COMMANDS,
  ...PILLAR_VALUE_COMMANDS,
  ...PILLAR_SECRET_COMMANDS,
  ...PILLAR_ROTATION_COMMANDS,
  ...UNDO_COMMANDS,
  ...HISTORY_COMMANDS,
];
export const NAME_ARGUMENT = {
  name: { help: 'the name that the tree looks up, such as db/password' },
} as const;
const NO_TARGET = {
  base: false,
  env: undefined,
  collection: undefined,
  minion: undefined,
  master: undefined,
};

/** Defines `secret WORD` with the options of another command, except for those that choose the pillar. */
export function defineAlias(
  word: string,
  originalPath: string,
  { args, options, omits = [], run, ...help }: Alias,
): Command {
  const original = ORIGINALS.find(({ path }) => path.join(' ') === originalPath);
  if (original === undefined) throw new Error(`there is no command ${originalPath}`);
  const kept = Object.entries(original.options).filter(
    ([name]) => !(name in TARGET_OPTIONS) && !omits.includes(name),
  );
  return {
    ...help,
    path: ['secret', word],
    args: { ...NAME_ARGUMENT, ...args },
    options: { ...options, ...SECRET_SCOPE_OPTIONS, ...Object.fromEntries(kept), ...options },
    ...(original.calls && { calls: listCommandApiOperations(original) }),
    async run(session, input) {
      const runOriginal: RunOriginal = async (newSession, newArgs, newOptions) => {
        await original.run(newSession, {
          args: newArgs,
          options: { ...input.options, ...NO_TARGET, ...newOptions },
        });
      };
      await run(session, { ...input, name: input.args.name } as SecretInput, runOriginal);
    },
  };
}
