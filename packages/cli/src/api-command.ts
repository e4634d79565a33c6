import {
  type Answer,
  type Api,
  type Body,
  ETAG_PATHS,
  type Item,
  type OperationOf,
  type Params,
  type Query,
} from '@colonnade/api-client';
import type { OperationName } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import type { ArgumentSpec, Arguments, Command, OptionSpec, Options } from './command.ts';
import { makeToken, SAVE_OPTION } from './host/token-files.ts';
import type { Session } from './session.ts';
import { allFields, type Columns, type Field, LIMIT_OPTION, show, showList } from './terminal/answers.ts';
import { confirmLoss, LOSS_OPTION, type SideEffect } from './terminal/losses.ts';
import { canAsk, confirm, YES_OPTION } from './terminal/prompt.ts';

export const IF_MATCH_OPTION = {
  'if-match': {
    value: 'ETAG',
    help: 'change it only if it still has this ETag (default: its present ETag)',
  },
} satisfies Record<string, OptionSpec>;

/** The record whose ETag an operation takes in If-Match. */
type Tagged<Name extends OperationName> = Answer<
  Extract<OperationName, `GET ${NonNullable<OperationOf<Name>['ifMatch']>}`>
>;

/** A command that sends one request to the API and shows the answer. */
type ApiCommand<
  A extends Record<string, ArgumentSpec>,
  O extends Record<string, OptionSpec>,
  Name extends OperationName,
  Given = { args: Arguments<A>; options: Options<O> },
> = Pick<Command, 'group' | 'summary' | 'details' | 'examples'> & {
  args?: A;
  options?: O;
  /** The operation. The first arguments of the command fill the parameters of its path, in their order. */
  calls: Name;
  /** Finds the id for the path, where the first argument is not that id. */
  find?: (api: Api, given: Given) => Promise<string>;
  /** Makes the body before the command sends anything. @throws ColonnadeError `misconfigured` for wrong options */
  body?: (given: Given, out: Session['out']) => Body<Name> | Promise<Body<Name>>;
  /** What the person must confirm first. `id` is the last parameter of the path. */
  asks?: (args: Arguments<A>, id: string) => string;
  /** What the request changes beside what its name says. `before` is the record as it is, empty if it is missing. */
  effect?: (before: Partial<Tagged<Name>>, given: Given, body: Body<Name>) => SideEffect | undefined;
  /** The resource may be missing. The request then holds only while it is missing. */
  mayBeMissing?: true;
  /** Where the API answers with nothing, the command shows the id under this name. Default: `id`. */
  idField?: string;
  /** The API shows the token in this answer only once. --save writes it to a file. */
  makesToken?: true;
  /** For a list, which the command shows page by page. */
  columns?: Columns<Item<Name>>;
  /** The query string. Default: all options for a list, else nothing. @throws ColonnadeError `misconfigured` */
  query?: (given: Given) => Query<Name>;
  /** What the command shows of the answer. Default: every field. */
  fields?: (answer: Answer<Name>) => readonly Field[];
  /** Shows the answer in another way. */
  shows?: (session: Session, answer: Answer<Name>, given: Given, sent: Body<Name>) => Promise<void>;
};

/** Options that apiCommand adds. For a list, the others are filters. */
type Implied = { yes?: boolean } & Record<'limit' | 'if-match' | 'save', string | undefined>;

/** Makes a command from the description of one request. Adds --limit, --if-match, --yes and --save where they apply. */
export function apiCommand<
  const A extends Record<string, ArgumentSpec> = Record<never, never>,
  const O extends Record<string, OptionSpec> = Record<never, never>,
  Name extends OperationName = OperationName,
>(path: string, command: ApiCommand<A, O, Name>): Command {
  const { args, options, calls, find, body, asks, effect, mayBeMissing, ...rest } = command;
  const { idField = 'id', makesToken, columns, query, fields, shows, ...texts } = rest;
  const ifMatch = ETAG_PATHS.get(calls);
  return {
    ...texts,
    calls,
    path: path.split(' '),
    args: args ?? {},
    options: {
      ...options,
      ...(columns === undefined ? {} : LIMIT_OPTION),
      ...(ifMatch === undefined ? {} : IF_MATCH_OPTION),
      ...(asks === undefined ? {} : YES_OPTION),
      ...(effect === undefined ? {} : LOSS_OPTION),
      ...(makesToken === undefined ? {} : SAVE_OPTION),
    },
    async run(session, untyped) {
      const given = untyped as { args: Arguments<A>; options: Options<O> };
      const { limit, 'if-match': etag, yes, save, ...filters } = untyped.options as Implied;
      const sent = await body?.(given, session.out);
      const api = session.api();
      const ids = (find === undefined ? Object.values(untyped.args) : [await find(api, given)]) as string[];
      const names = calls.match(/(?<=:)\w+/gu) ?? [];
      const params = Object.fromEntries(names.map((name, at) => [name, ids[at]])) as Params<Name>;
      const asked = query?.(given);
      if (columns !== undefined)
        return await showList(
          session,
          calls,
          { params, query: asked ?? (filters as Query<Name>), limit },
          columns,
        );
      const id = ids[names.length - 1] ?? '';
      if (asks !== undefined) await confirm(asks(given.args, id), yes === true);
      const needsRecord = etag === undefined || effect !== undefined;
      const before = needsRecord ? await readTagged(api, calls, params, mayBeMissing) : undefined;
      const headers = ifMatch === undefined && etag === undefined ? {} : conditionOn(etag ?? before?.etag);
      const tell = () =>
        confirmLoss(session.out, effect?.(before ?? {}, given, sent as Body<Name>), yes === true);
      if (canAsk()) await tell();
      const call = async () => {
        const answer = await api.call(calls, { params, query: asked, body: sent, headers });
        // A request that is refused loses nothing, so a script is warned afterwards.
        if (!canAsk()) await tell();
        return (answer ?? { [idField]: id }) as Answer<Name> & ValueObject;
      };
      if (makesToken) return await makeToken(session, save, call);
      const answer = await call();
      return await (shows?.(session, answer, given, sent as Body<Name>) ??
        show(session, answer, fields ?? allFields));
    },
  };
}

/** The record whose ETag an operation takes. Undefined if it takes none, or if the record may be missing and is. */
async function readTagged<Name extends OperationName>(
  api: Api,
  name: Name,
  params: Params<Name>,
  mayBeMissing = false,
): Promise<(Tagged<Name> & { etag: string }) | undefined> {
  const ifMatch = ETAG_PATHS.get(name);
  if (ifMatch === undefined) return undefined;
  const record = await api[mayBeMissing ? 'tryCall' : 'call'](`GET ${ifMatch}` as OperationName, { params });
  return record as (Tagged<Name> & { etag: string }) | undefined;
}

/** The header that lets a change pass only for this ETag or, without one, only while the record is missing. */
export function conditionOn(etag: string | undefined): Record<string, string> {
  return etag === undefined ? { 'if-none-match': '*' } : { 'if-match': etag };
}

/** Reads a record, replaces it with what `change` makes of it unless somebody else was faster, and shows it. @throws ColonnadeError */
export async function changeAsRead<Name extends OperationName & `PUT ${string}`>(
  session: Session,
  name: Name,
  { params, etag }: { params: Params<Name>; etag?: string | undefined },
  change: (before: Tagged<Name>) => Promise<Body<Name>>,
): Promise<void> {
  const api = session.api();
  const before = await readTagged(api, name, params);
  if (before === undefined) throw new Error(`${name} takes no If-Match`);
  const body = await change(before);
  const answer = await api.call(name, { params, body, headers: conditionOn(etag ?? before.etag) });
  await show(session, answer as ValueObject, allFields);
}
