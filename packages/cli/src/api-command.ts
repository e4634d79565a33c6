import {
  ETAG_PATHS,
  type ListResponseItem,
  type OperationBody,
  type OperationByName,
  type OperationParams,
  type OperationQuery,
  type OperationResponse,
  type TypedApiClient,
} from '@colonnade/api-client';
import type { OperationName } from '@colonnade/contracts';
import type { ValueObject } from '@colonnade/value';
import type { ArgumentSpec, Command, OptionSpec, ParsedArguments, ParsedOptions } from './command.ts';
import { createAndShowToken, SAVE_OPTION } from './host/token-files.ts';
import type { Session } from './session.ts';
import { ACCEPT_LOSS_OPTION, confirmLoss, type SideEffect } from './terminal/losses.ts';
import { canAsk, confirm, YES_OPTION } from './terminal/prompt.ts';
import {
  type Columns,
  fetchAndShowList,
  getAllFields,
  LIMIT_OPTION,
  type OutputField,
  type ResultDescriber,
  showResult,
  showResultWithWarnings,
  warnIfFiltered,
} from './terminal/results.ts';

export const IF_MATCH_OPTION = {
  'if-match': {
    value: 'ETAG',
    help: 'change it only if it still has this ETag (default: its current ETag)',
  },
} satisfies Record<string, OptionSpec>;

/** The record whose ETag an operation takes in If-Match. */
type EtagRecord<Name extends OperationName> = OperationResponse<
  Extract<OperationName, `GET ${NonNullable<OperationByName<Name>['ifMatch']>}`>
>;

/** A command that sends one API request and shows the response. */
type ApiCommand<
  A extends Record<string, ArgumentSpec>,
  O extends Record<string, OptionSpec>,
  Name extends OperationName,
  Input = { args: ParsedArguments<A>; options: ParsedOptions<O> },
> = Pick<Command, 'group' | 'summary' | 'details' | 'examples'> & {
  args?: A;
  options?: O;
  /** The API operation. The command's first arguments fill in its path parameters, in order. */
  calls: Name;
  /** Looks up the ID for the path when the first argument is not an ID. */
  findId?: (api: TypedApiClient, input: Input) => Promise<string>;
  /**
   * Builds the request body before anything is sent.
   * @throws ColonnadeError `misconfigured` for invalid options
   */
  body?: (
    input: Input,
    out: Session['out'],
    session: Session,
  ) => OperationBody<Name> | Promise<OperationBody<Name>>;
  /** Describes the action that the user must confirm. `id` is the last path parameter. */
  confirmation?: (args: ParsedArguments<A>, id: string, options: ParsedOptions<O>) => string;
  /** Completes the body with the current record's settings that the command line leaves out. */
  keep?: (before: Partial<EtagRecord<Name>>, input: Input, body: OperationBody<Name>) => OperationBody<Name>;
  /**
   * Describes a side effect that the command's name doesn't suggest. `before` is the current record, or empty if there
   * is none.
   */
  effect?: (
    before: Partial<EtagRecord<Name>>,
    input: Input,
    body: OperationBody<Name>,
  ) => SideEffect | undefined;
  /** Describes a risk, which a person sees before any question. */
  warning?: (session: Session, before: EtagRecord<Name>, input: Input) => Promise<string | undefined>;
  /** Allows the resource to be missing, in which case the request succeeds only if it is still missing. */
  allowMissing?: true;
  /** The field name under which to show the ID when the response is empty. Default: `id`. */
  idField?: string;
  /** The response contains a token that the API shows only once. --save writes it to a file. */
  createsToken?: true;
  /** Makes this a list command, which prints these columns page by page. */
  columns?: Columns<ListResponseItem<Name>>;
  /** Returns a note that precedes the list on a terminal. `id` is the first path parameter. */
  listNote?: (api: TypedApiClient, id: string) => Promise<string | undefined>;
  /** People delete things when this list is short, so a script is also warned that its role may hide rows. */
  mustBeComplete?: true;
  /** Replaces `columns` on a terminal. Scripts rely on `columns`, but these can change freely. */
  terminalColumns?: Columns<ListResponseItem<Name>>;
  /**
   * Builds the query string. By default, a list sends all its options and other commands send none.
   * @throws ColonnadeError `misconfigured`
   */
  query?: (input: Input) => OperationQuery<Name>;
  /** Selects the response fields to show. Default: all of them. */
  fields?: (response: OperationResponse<Name>) => readonly OutputField[];
  /** Replaces `fields` on a terminal. */
  describe?: ResultDescriber<OperationResponse<Name>>;
  /** Replaces the default output. */
  print?: (
    session: Session,
    response: OperationResponse<Name>,
    input: Input,
    requestBody: OperationBody<Name>,
  ) => Promise<void>;
};

/** The options that defineApiCommand adds. In a list command, all other options are filters. */
type ImpliedOptions = { yes?: boolean } & Record<'limit' | 'if-match' | 'save', string | undefined>;

/**
 * Builds a command from the description of one request. Adds --limit, --if-match, --yes and --save where they apply.
 */
export function defineApiCommand<
  const A extends Record<string, ArgumentSpec> = Record<never, never>,
  const O extends Record<string, OptionSpec> = Record<never, never>,
  Name extends OperationName = OperationName,
>(path: string, command: ApiCommand<A, O, Name>): Command {
  const { args, options, calls, findId, body, confirmation, keep, effect, warning, allowMissing, ...rest } =
    command;
  const {
    idField = 'id',
    createsToken,
    columns,
    listNote,
    mustBeComplete,
    terminalColumns,
    query,
    fields,
    describe,
    print,
    ...helpTexts
  } = rest;
  const ifMatch = ETAG_PATHS.get(calls);
  return {
    ...helpTexts,
    calls,
    path: path.split(' '),
    args: args ?? {},
    options: {
      ...options,
      ...(columns === undefined ? {} : LIMIT_OPTION),
      ...(ifMatch === undefined ? {} : IF_MATCH_OPTION),
      ...(confirmation === undefined ? {} : YES_OPTION),
      ...(effect === undefined ? {} : ACCEPT_LOSS_OPTION),
      ...(createsToken === undefined ? {} : SAVE_OPTION),
    },
    async run(session, untypedInput) {
      const input = untypedInput as { args: ParsedArguments<A>; options: ParsedOptions<O> };
      const { limit, 'if-match': etag, yes, save, ...filters } = untypedInput.options as ImpliedOptions;
      const givenBody = (await body?.(input, session.out, session)) as OperationBody<Name>;
      const api = session.api();
      const ids = (
        findId === undefined ? Object.values(untypedInput.args) : [await findId(api, input)]
      ) as string[];
      const paramNames = calls.match(/(?<=:)\w+/gu) ?? [];
      const params = Object.fromEntries(
        paramNames.map((name, index) => [name, ids[index]]),
      ) as OperationParams<Name>;
      const requestQuery = query?.(input);
      const note = session.isHumanReadable ? await listNote?.(api, ids[0] ?? '') : undefined;
      if (note !== undefined) session.out.note(note);
      if (columns !== undefined) {
        await fetchAndShowList(
          session,
          calls,
          { params, query: requestQuery ?? (filters as OperationQuery<Name>), limit },
          (session.isHumanReadable && terminalColumns) || columns,
        );
        if (mustBeComplete) warnIfFiltered(session);
        return;
      }
      const id = ids[paramNames.length - 1] ?? '';
      const question = confirmation?.(input.args, id, input.options);
      const warnsFirst = warning !== undefined && canAsk();
      if (question !== undefined && !warnsFirst) await confirm(question, yes === true);
      const needsRecord = etag === undefined || (keep ?? effect) !== undefined || warnsFirst;
      const before = needsRecord ? await fetchEtagRecord(api, calls, params, allowMissing) : undefined;
      const risk = before && (await warning?.(session, before, input));
      if (risk !== undefined) session.out.note(`warning: ${risk}`);
      if (question !== undefined && warnsFirst) await confirm(question, yes === true);
      const headers =
        ifMatch === undefined && etag === undefined ? {} : buildConditionalHeaders(etag ?? before?.etag);
      const requestBody = keep?.(before ?? {}, input, givenBody) ?? givenBody;
      await confirmLoss(session, effect?.(before ?? {}, input, requestBody), yes === true);
      const call = async () => {
        const response = await api.call(calls, { params, query: requestQuery, body: requestBody, headers });
        return (response ?? { [idField]: id }) as OperationResponse<Name> & ValueObject;
      };
      if (createsToken) return await createAndShowToken(session, save, call);
      const response = await call();
      return await (print?.(session, response, input, requestBody) ??
        showResult(session, response, fields ?? getAllFields, describe));
    },
  };
}

/**
 * Reads the record whose ETag an operation needs. Returns undefined if it needs none, or if an optional record is
 * missing.
 */
async function fetchEtagRecord<Name extends OperationName>(
  api: TypedApiClient,
  name: Name,
  params: OperationParams<Name>,
  allowMissing = false,
): Promise<(EtagRecord<Name> & { etag: string }) | undefined> {
  const ifMatch = ETAG_PATHS.get(name);
  if (ifMatch === undefined) return undefined;
  const record = await api[allowMissing ? 'tryCall' : 'call'](`GET ${ifMatch}` as OperationName, { params });
  return record as (EtagRecord<Name> & { etag: string }) | undefined;
}

/** Returns the header that makes a write conditional on this ETag or, without an ETag, on the record not existing. */
export function buildConditionalHeaders(etag: string | undefined): Record<string, string> {
  return etag === undefined ? { 'if-none-match': '*' } : { 'if-match': etag };
}

/**
 * Reads a record, applies `change`, writes it back and shows the result. Fails if someone else wrote first.
 * @throws ColonnadeError
 */
export async function readModifyWrite<Name extends OperationName & `PUT ${string}`>(
  session: Session,
  name: Name,
  { params, etag }: { params: OperationParams<Name>; etag?: string | undefined },
  change: (before: EtagRecord<Name>) => Promise<OperationBody<Name>>,
): Promise<void> {
  const api = session.api();
  const before = await fetchEtagRecord(api, name, params);
  if (before === undefined) throw new Error(`${name} takes no If-Match`);
  const body = await change(before);
  const response = await api.call(name, {
    params,
    body,
    headers: buildConditionalHeaders(etag ?? before.etag),
  });
  await showResultWithWarnings(session, response as ValueObject);
}
