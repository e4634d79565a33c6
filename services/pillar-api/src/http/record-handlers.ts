import { ColonnadeError, missingRecordErrorOptions, type Place } from '@colonnade/contracts';
import { mapWithYields } from '@colonnade/service-kit/scheduling';
import type { Value } from '@colonnade/value';
import type { Principal } from '../auth/authenticate.ts';
import { createPermissionFilter, requirePermissionOn, requireTeamPermissionOn } from '../auth/rights.ts';
import type { Estate } from '../estate/estate.ts';
import type { ChangeRequest } from '../estate/pipeline-types.ts';
import { checkIfMatch, requireIfMatch } from './etag.ts';
import {
  encodeCursor,
  fillPage,
  parseFilteredPageOptions,
  type parsePageOptions,
  type RowPage,
} from './pagination.ts';
import type { HandlerInput, HandlerResult } from './route.ts';

/** A kind of record that the API lists, shows, changes and deletes. */
type RecordKind<P, R extends { tick: number }, V extends { etag: string }> = {
  /** The noun for error messages, such as `service` in "there is no such service". */
  noun: string;
  find: (params: P) => Promise<R | undefined>;
  view: (record: R, incarnation: string) => V;
  /**
   * What narrow roles are checked against. If omitted, the caller needs the permission for the whole estate.
   */
  target?: (record: R) => Place;
  /** For a record that is owned by name. It is checked before the read, so a refusal doesn't say whether it exists. */
  namedPlace?: (params: P) => Place;
  /**
   * Checks any extra permissions that a change needs.
   * @throws ColonnadeError `forbidden`
   */
  checkChange?: (principal: Principal, record: R) => void;
  /**
   * For records that may be large: returns the cursor after a record, and the part of the record that counts toward the
   * page size.
   */
  large?: {
    getCursor: (record: R) => string;
    getSizedValue: (record: R) => Value;
    /** Replaces `target` in lists, if finding the place may take a read. */
    locate?: (principal: Principal, record: R) => Promise<Place>;
  };
};

type RecordRequest<P> = Pick<
  HandlerInput<P, unknown, unknown>,
  'principal' | 'permission' | 'params' | 'conditions' | 'needsIfMatch'
>;
type RecordChangeRequest<P> = RecordRequest<P> & Pick<ChangeRequest, 'actor'>;
/** A change without its actor, which comes from the request. */
export type ChangeDraft = Omit<ChangeRequest, 'actor'>;
type Caller = Pick<HandlerInput<unknown, unknown, unknown>, 'principal' | 'permission'>;
type PageQuery = Parameters<typeof parsePageOptions>[0];
type PageReader<R> = (
  options: { after: string | undefined; limit: number },
  isVisible: (record: R) => boolean,
) => Promise<RowPage<R, string>>;

/** Shared permission checks, ETag handling and paging for the handlers of every kind of record. */
export function createRecordHandlers<P, R extends { tick: number }, V extends { etag: string }>(
  estate: Estate,
  { noun, find: read, view, target, namedPlace, checkChange, large }: RecordKind<P, R, V>,
) {
  /** @throws ColonnadeError `not_found` | `forbidden` */
  const find = async ({ principal, permission, params }: RecordRequest<P>): Promise<R> => {
    if (namedPlace !== undefined) await requireTeamPermissionOn(principal, permission, namedPlace(params));
    const record = await read(params);
    if (record === undefined)
      throw new ColonnadeError('not_found', `there is no such ${noun}`, missingRecordErrorOptions(noun));
    if (target !== undefined) await requirePermissionOn(principal, permission, target(record));
    return record;
  };
  /**
   * Finds the record and checks it against If-Match.
   * @throws ColonnadeError the errors of `find` | `precondition_required` | `precondition_failed`
   */
  const findToChange = async (input: RecordRequest<P>): Promise<R> => {
    // Without `ifMatch`, the OpenAPI document and the CLI would not know that the header is required.
    if (!input.needsIfMatch) throw new ColonnadeError('internal', 'the operation must declare `ifMatch`');
    requireIfMatch(input.conditions);
    const record = await find(input);
    checkChange?.(input.principal, record);
    checkIfMatch(input.conditions, view(record, await estate.incarnation()).etag);
    return record;
  };
  /** Returns a page of the records that the caller may see. */
  const page = async (
    { principal, permission }: Caller,
    query: PageQuery,
    readPage: PageReader<R>,
  ): Promise<HandlerResult<{ items: V[]; next_cursor: string | null }>> => {
    const isPermitted =
      target === undefined ? undefined : await createPermissionFilter(principal, permission);
    const isVisible = (record: R) => target === undefined || isPermitted?.(target(record)) === true;
    const { hidesSkipped, ...options } = parseFilteredPageOptions(query, principal.access);
    const { rows, next } =
      large === undefined
        ? await readPage(options, isVisible)
        : await fillPage(
            { ...options, hidesSkipped },
            (chunk) => readPage(chunk, isVisible),
            async (record) =>
              large.locate === undefined
                ? isVisible(record)
                : isPermitted?.(await large.locate(principal, record)) === true,
            large.getCursor,
            large.getSizedValue,
          );
    const incarnation = await estate.incarnation();
    const visible = large === undefined ? rows.filter(isVisible) : rows;
    const items = await mapWithYields(visible, (record) => view(record, incarnation));
    return { body: { items, next_cursor: encodeCursor(next) } };
  };
  return {
    find,
    findToChange,
    page,
    get: async (input: RecordRequest<P>): Promise<HandlerResult<V>> => {
      return { body: view(await find(input), await estate.incarnation()) };
    },
    list: (readPage: PageReader<R>) => (input: Caller & { query: PageQuery }) =>
      page(input, input.query, readPage),
    /** @param buildChange returns the updated record and the change to write */
    change:
      <I extends RecordChangeRequest<P>>(
        buildChange: (before: R, input: I) => Promise<ChangeDraft & { record: Omit<R, 'tick'> }>,
      ) =>
      async (input: I): Promise<HandlerResult<V> & { warnings: readonly string[] }> => {
        const { record, ...draft } = await buildChange(await findToChange(input), input);
        const { clock, atMs, warnings } = await estate.submit({ actor: input.actor, ...draft });
        const metadata = { updatedBy: input.principal.sub, updatedAtMs: atMs, tick: clock.tick };
        return { body: view({ ...record, ...metadata } as unknown as R, clock.incarnation), warnings };
      },
    /** @param mapError turns a failed write into the client's error */
    remove:
      <I extends RecordChangeRequest<P>>(
        buildDeletion: (record: R, input: I) => Promise<ChangeDraft>,
        mapError = (error: unknown, _record: R): unknown => error,
      ) =>
      async (input: I): Promise<HandlerResult<undefined>> => {
        const record = await findToChange(input);
        const draft = await buildDeletion(record, input);
        await estate.submit({ actor: input.actor, ...draft }).catch((error) => {
          throw mapError(error, record);
        });
        return {};
      },
  };
}

/** Wraps the handler of a change whose response has a field for the checks' warnings. */
export function withWarningsInBody<I, V extends object>(
  handle: (input: I) => Promise<HandlerResult<V> & { warnings: readonly string[] }>,
) {
  return async (input: I) => {
    const { body, warnings } = await handle(input);
    return { body: body && { ...body, ...(warnings.length > 0 && { warnings: [...warnings] }) } };
  };
}
