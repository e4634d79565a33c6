import type { ApiClient } from '@colonnade/api-client';
import { ColonnadeError, OPERATIONS, type Operation, type OperationName } from '@colonnade/contracts';
import type { Value, ValueObject } from '@colonnade/value';
import type { z } from 'zod';
import type { ArgumentSpec, Arguments, Command, OptionSpec, Options } from './command.ts';
import { makeToken, SAVE_OPTION } from './host/token-files.ts';
import type { Session } from './session.ts';
import { allFields, asObject, type Columns, LIMIT_OPTION, show, showList } from './terminal/answers.ts';
import { confirmLoss, LOSS_OPTION, type SideEffect } from './terminal/losses.ts';
import { given as onlyGiven, queryOf } from './terminal/option-values.ts';
import { confirm, YES_OPTION } from './terminal/prompt.ts';

export const IF_MATCH_OPTION = {
  'if-match': {
    value: 'ETAG',
    help: 'change it only if it still has this ETag (default: its present ETag)',
  },
} satisfies Record<string, OptionSpec>;

/** The body that an operation takes. The command leaves out fields that are undefined. */
type BodyOf<Name extends OperationName> = z.input<
  Extract<(typeof OPERATIONS)[number], { name: Name }>['body']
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
  find?: (api: ApiClient, given: Given) => Promise<string>;
  /** Makes the body before the command sends anything. @throws ColonnadeError `misconfigured` for wrong options */
  body?: (given: Given) => BodyOf<Name> | Promise<BodyOf<Name>>;
  /** What the person must confirm first. `id` is the last parameter of the path. */
  asks?: (args: Arguments<A>, id: string) => string;
  /** What the request changes beside what its name says. `before` is the resource as it is, empty if it is missing. */
  effect?: (before: ValueObject, given: Given, body: BodyOf<Name>) => SideEffect | undefined;
  /** The resource may be missing. The request then holds only while it is missing. */
  mayBeMissing?: true;
  /** Where the API answers with nothing, the command shows the id under this name. Default: `id`. */
  idField?: string;
  /** The API shows the token in this answer only once. --save writes it to a file. */
  makesToken?: true;
  /** For a list, which the command shows page by page. */
  columns?: Columns;
  /** The query string. Default: all options for a list, else nothing. @throws ColonnadeError `misconfigured` */
  query?: (given: Given) => Readonly<Record<string, string | undefined>>;
  /** What the command shows of the answer. Default: every field. */
  fields?: Parameters<typeof show>[2];
  /** Shows the answer in another way. */
  shows?: (session: Session, answer: Value, given: Given) => Promise<void>;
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
  const { idField = 'id', makesToken, columns, query, fields = allFields, shows, ...texts } = rest;
  const operation = operationOf(calls);
  const { method, path: route } = operation;
  const etagRoute = etagRouteOf(operation);
  return {
    ...texts,
    calls,
    path: path.split(' '),
    args: args ?? {},
    options: {
      ...options,
      ...(columns === undefined ? {} : LIMIT_OPTION),
      ...(etagRoute === undefined ? {} : IF_MATCH_OPTION),
      ...(asks === undefined ? {} : YES_OPTION),
      ...(effect === undefined ? {} : LOSS_OPTION),
      ...(makesToken === undefined ? {} : SAVE_OPTION),
    },
    async run(session, untyped) {
      const given = untyped as { args: Arguments<A>; options: Options<O> };
      const { limit, 'if-match': etag, yes, save, ...filters } = untyped.options as Implied;
      const sent = withoutUndefined(await body?.(given));
      const api = session.api();
      const ids = (find === undefined ? Object.values(untyped.args) : [await find(api, given)]) as string[];
      const url = fillPath(route, ids);
      const asked = query?.(given);
      if (columns !== undefined)
        return await showList(session, url, { ...(asked ?? filters), limit }, columns);
      const id = ids[route.split(':').length - 2] ?? '';
      if (asks !== undefined) await confirm(asks(given.args, id), yes === true);
      const changed = etagRoute === undefined ? undefined : fillPath(etagRoute, ids);
      const { headers, before } = await readCondition(api, changed, {
        etag,
        mayBeMissing,
        wantsState: effect !== undefined,
      });
      await confirmLoss(session.out, effect?.(before, given, sent as BodyOf<Name>), yes === true);
      const call = () => api.call(method, url + queryOf(asked ?? {}), sent, headers);
      if (makesToken) return await makeToken(session, save, call);
      const answer = (await call()).value ?? { [idField]: id };
      return await (shows?.(session, answer, given) ?? show(session, answer, fields));
    },
  };
}

function withoutUndefined(body: unknown): Value | undefined {
  const isObject = typeof body === 'object' && body !== null && !Array.isArray(body);
  return isObject ? onlyGiven(body as ValueObject) : (body as Value | undefined);
}

function operationOf(name: OperationName): Operation {
  const found = OPERATIONS.find((one) => one.name === name);
  if (found === undefined) throw new Error(`there is no operation ${name}`);
  return found;
}

/** The path of the resource whose ETag the request carries, as in the operation's example. Undefined without one. */
function etagRouteOf({ path, example }: Operation): string | undefined {
  if (example?.ifNoneMatch) return path;
  const depth = example?.ifMatch?.split('/').length;
  return depth === undefined ? undefined : path.split('/').slice(0, depth).join('/');
}

function fillPath(template: string, ids: readonly string[]): string {
  let next = 0;
  return template.replaceAll(/:\w+/gu, () => encodeURIComponent(ids[next++] ?? ''));
}

/**
 * The header that makes a change hold only for the ETag given, or else for the ETag that the API answers now.
 * @param path of what is changed; undefined when no ETag is needed
 * @throws ColonnadeError `not_found`
 */
export async function ifMatch(
  api: ApiClient,
  path: string | undefined,
  etag?: string,
): Promise<Record<string, string>> {
  return (await readCondition(api, path, { etag })).headers;
}

/**
 * The header as in ifMatch, and the resource that was read for it.
 * @param options `mayBeMissing`: without such a resource, the header asks that there is still none; `wantsState`: the resource is
 * read even if the ETag is given
 * @throws ColonnadeError `not_found`
 */
export async function readCondition(
  api: ApiClient,
  path: string | undefined,
  options: { etag?: string | undefined; mayBeMissing?: boolean | undefined; wantsState?: boolean },
): Promise<{ headers: Record<string, string>; before: ValueObject }> {
  const { etag: given, mayBeMissing, wantsState } = options;
  const known: Record<string, string> = given === undefined ? {} : { 'if-match': given };
  if (path === undefined || (given !== undefined && !wantsState)) return { headers: known, before: {} };
  const { status, headers, value } = await (mayBeMissing ? api.send('GET', path) : api.call('GET', path));
  const before = status < 400 ? asObject(value) : {};
  if (given !== undefined) return { headers: known, before };
  const etag = headers.get('etag');
  if (etag !== null) return { headers: { 'if-match': etag }, before };
  if (mayBeMissing) return { headers: { 'if-none-match': '*' }, before };
  throw new ColonnadeError('internal', `GET ${path} came without an ETag`);
}

/** Reads a resource, replaces it with what `change` makes of it unless somebody else was faster, and shows it. @throws ColonnadeError */
export async function changeAsRead(
  session: Session,
  path: string,
  etag: string | undefined,
  change: (before: ValueObject) => ValueObject | Promise<ValueObject>,
): Promise<void> {
  const api = session.api();
  const now = await api.call('GET', path);
  const body = await change(asObject(now.value));
  const headers = await ifMatch(api, path, etag ?? now.headers.get('etag') ?? undefined);
  await show(session, (await api.call('PUT', path, body, headers)).value, allFields);
}
