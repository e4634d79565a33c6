import type { OperationName } from '@colonnade/contracts';
import type { Session } from './session.ts';

/** A command-line option. Without `value`, it is a boolean flag. */
export type OptionSpec = {
  help: string;
  short?: string;
  /** An alternative name that scripts may use. It doesn't appear in the help. */
  alias?: string;
  /** The placeholder for the value in the help, such as `ID`. */
  value?: string;
  choices?: readonly string[];
  required?: true;
  /** The option can be given more than once. */
  repeat?: true;
  /**
   * Set if users often pass this value as a positional argument by mistake. The error about the extra argument then
   * suggests this option.
   */
  orArgument?: true;
  /** Set if this option names the master of the minion in another option. It then defaults to that minion's master. */
  minionOption?: string;
};

export type ArgumentSpec = { help: string; optional?: true; repeat?: true };

type OptionText<O extends OptionSpec> = O extends { choices: readonly (infer Choice)[] } ? Choice : string;
type OptionValue<O extends OptionSpec> = O extends { repeat: true }
  ? readonly OptionText<O>[]
  : O extends { value: string }
    ? O extends { required: true }
      ? OptionText<O>
      : OptionText<O> | undefined
    : boolean;
type ArgumentValue<A extends ArgumentSpec> = A extends { repeat: true }
  ? readonly string[]
  : A extends { optional: true }
    ? string | undefined
    : string;

export type ParsedOptions<O extends Record<string, OptionSpec>> = { [K in keyof O]: OptionValue<O[K]> };
export type ParsedArguments<A extends Record<string, ArgumentSpec>> = { [K in keyof A]: ArgumentValue<A[K]> };

export type CommandInput = {
  args: Readonly<Record<string, string | readonly string[] | undefined>>;
  options: Readonly<Record<string, string | boolean | readonly string[] | undefined>>;
};

/** A command definition, from which the help, completion, reference and tests are derived. */
export type Command = {
  /** The words of the command's name, such as `['pillar', 'list']`. */
  path: readonly string[];
  /** Describes the command's group in the help. Set it on one command in each group. */
  group?: string;
  summary: string;
  /** Extra help text, such as limitations or where the input comes from. */
  details?: string;
  args: Readonly<Record<string, ArgumentSpec>>;
  options: Readonly<Record<string, OptionSpec>>;
  /** At least one working command line, without the leading `colonnade`. */
  examples: readonly (readonly [line: string, what: string])[];
  /**
   * The API operation that this command wraps or, if it sends several requests, a list of those that write. They decide
   * whether it takes `--reason`, `--propose`, `--emergency` and `--force`.
   */
  calls?: OperationName | readonly OperationName[];
  /**
   * @returns the exit code, or nothing for 0
   * @throws ColonnadeError
   */
  run(session: Session, input: CommandInput): Promise<number> | Promise<void>;
};

export function listCommandApiOperations({ calls = [] }: Command): readonly OperationName[] {
  return [calls].flat();
}

type CommandDefinition<A extends Record<string, ArgumentSpec>, O extends Record<string, OptionSpec>> = Pick<
  Command,
  'group' | 'summary' | 'details' | 'examples' | 'calls'
> & {
  path: string;
  args?: A;
  options?: O;
  run(
    session: Session,
    input: { args: ParsedArguments<A>; options: ParsedOptions<O> },
  ): Promise<number> | Promise<void>;
};

/** Defines a command whose `run` is typed with exactly the declared arguments and options. */
export function defineCommand<
  const A extends Record<string, ArgumentSpec> = Record<never, never>,
  const O extends Record<string, OptionSpec> = Record<never, never>,
>({ path, args, options, run, ...rest }: CommandDefinition<A, O>): Command {
  return {
    ...rest,
    path: path.split(' '),
    args: args ?? {},
    options: options ?? {},
    run: (session, input) => run(session, input as never),
  };
}
