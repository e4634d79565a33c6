import type { OperationName } from '@colonnade/contracts';
import type { Session } from './session.ts';

/** One option of a command. Without `value` it is a flag. */
export type OptionSpec = {
  help: string;
  short?: string;
  /** Another name of a flag, which scripts may use. The help leaves it out. */
  alias?: string;
  /** What stands for its value in the help, such as `ID`. */
  value?: string;
  choices?: readonly string[];
  required?: true;
  /** May be given several times. */
  repeat?: true;
  /** People give its value as an argument by mistake. The message about an argument too many then names this option. */
  orArgument?: true;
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

export type Options<O extends Record<string, OptionSpec>> = { [K in keyof O]: OptionValue<O[K]> };
export type Arguments<A extends Record<string, ArgumentSpec>> = { [K in keyof A]: ArgumentValue<A[K]> };

/** What a person gave, as read from the command line. */
export type Given = {
  args: Readonly<Record<string, string | readonly string[] | undefined>>;
  options: Readonly<Record<string, string | boolean | readonly string[] | undefined>>;
};

/** One command as everything else sees it: help, completion, the reference and tests are made from these. */
export type Command = {
  /** Its words, such as `['pillar', 'list']`. */
  path: readonly string[];
  /** What its group is about, for the help. One command of each group says it. */
  group?: string;
  summary: string;
  /** More for the help: what it does not do, where its input comes from. */
  details?: string;
  args: Readonly<Record<string, ArgumentSpec>>;
  options: Readonly<Record<string, OptionSpec>>;
  /** Command lines that work, without the word `colonnade`; at least one. */
  examples: readonly (readonly [line: string, what: string])[];
  /** The operation of the API that it is, where it is one. */
  calls?: OperationName;
  /** @returns its exit code; 0 unless it says otherwise. @throws ColonnadeError */
  run(session: Session, given: Given): Promise<number> | Promise<void>;
};

type Definition<A extends Record<string, ArgumentSpec>, O extends Record<string, OptionSpec>> = Pick<
  Command,
  'group' | 'summary' | 'details' | 'examples' | 'calls'
> & {
  path: string;
  args?: A;
  options?: O;
  run(session: Session, given: { args: Arguments<A>; options: Options<O> }): Promise<number> | Promise<void>;
};

/** A command whose `run` gets exactly the arguments and options it names. */
export function defineCommand<
  const A extends Record<string, ArgumentSpec> = Record<never, never>,
  const O extends Record<string, OptionSpec> = Record<never, never>,
>({ path, args, options, run, ...rest }: Definition<A, O>): Command {
  return {
    ...rest,
    path: path.split(' '),
    args: args ?? {},
    options: options ?? {},
    run: (session, given) => run(session, given as never),
  };
}
