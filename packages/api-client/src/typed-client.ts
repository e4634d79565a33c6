import { ColonnadeError, LIMITS, type OperationName } from '@colonnade/contracts';
import { isMapping, parseValue } from '@colonnade/value';
import { type ApiAnswer, type ApiClientOptions, createApiClient } from './api-client.ts';
import { type Answer, type Item, type Query, type Request, toHttpRequest } from './operations.ts';
import { REVIEWABLE } from './traits.generated.ts';

type StreamedRequest<Name extends OperationName> = Omit<Request<Name>, 'body'> & {
  body?: ReadableStream<Uint8Array>;
};

/**
 * pillar-api by the names of its operations. Answers are typed but not checked, so that those of a later release pass.
 * Every method throws a ColonnadeError: the API's own, or `unavailable` when nobody answers. A write that has
 * become a proposal throws ProposalWaits.
 */
export type Api = {
  call<Name extends OperationName>(name: Name, request?: Request<Name>): Promise<Answer<Name>>;
  /** As `call`, and also the answer's JSON as it came: parsing rounds long numbers. */
  callWithJson<Name extends OperationName>(
    name: Name,
    request?: Request<Name>,
  ): Promise<{ answer: Answer<Name>; json: string }>;
  /** As `call`, but a status from 400 on gives undefined. */
  tryCall<Name extends OperationName>(name: Name, request?: Request<Name>): Promise<Answer<Name> | undefined>;
  /** Every item of a list, however many pages it has. */
  readAll<Name extends OperationName & `GET ${string}`>(
    name: Name,
    query: Query<Name>,
  ): Promise<Item<Name>[]>;
  /** For an answer that is a stream. */
  stream<Name extends OperationName>(name: Name, request?: StreamedRequest<Name>): Promise<Response>;
  /** For a body that is a stream. */
  upload<Name extends OperationName>(name: Name, request: StreamedRequest<Name>): Promise<Answer<Name>>;
};

/** A write was not made, but became a proposal. */
export class ProposalWaits extends Error {
  readonly proposal: Answer<'GET /proposals/:id'>;

  constructor(proposal: Answer<'GET /proposals/:id'>) {
    super(`the proposal ${proposal.id} waits`);
    this.proposal = proposal;
  }
}

/** How the writes of a client get past protections. */
export type ReviewWay = 'propose' | 'emergency';

/** @param baseUrl where pillar-api is; a path in it is kept before every route */
export function createApi(
  baseUrl: string,
  token: string,
  options: ApiClientOptions & { review?: ReviewWay } = {},
): Api {
  const client = createApiClient(baseUrl, token, options);
  const requestOf = <Name extends OperationName>(name: Name, request: Request<Name> = {}) => {
    const way = options.review !== undefined && REVIEWABLE.has(name) ? { [options.review]: 'true' } : {};
    return toHttpRequest(name, {
      ...request,
      query: { ...(request.query as object), ...way } as Query<Name>,
    });
  };
  const answerOf = <Name extends OperationName>(
    name: Name,
    { status, value }: Pick<ApiAnswer, 'status' | 'value'>,
  ) => {
    if (status === 202 && REVIEWABLE.has(name)) throw new ProposalWaits(value as ProposalWaits['proposal']);
    if (status !== 200 || isMapping(value)) return value as Answer<Name>;
    throw new ColonnadeError('internal', `${new URL(baseUrl).origin} does not answer as pillar-api does`);
  };
  const api: Api = {
    async call(name, request) {
      const { method, path, body, headers } = requestOf(name, request);
      return answerOf(name, await client.call(method, path, body, headers));
    },
    async callWithJson(name, request) {
      const { method, path, body, headers } = requestOf(name, request);
      const whole = await client.call(method, path, body, headers);
      return { answer: answerOf(name, whole), json: new TextDecoder().decode(whole.bytes) };
    },
    async tryCall(name, request) {
      const { method, path, body, headers } = requestOf(name, request);
      const answer = await client.send(method, path, body, headers);
      return answer.status < 400 ? answerOf(name, answer) : undefined;
    },
    async readAll(name, filters) {
      type Page = { items: Item<typeof name>[]; next_cursor?: string | null };
      const all: Page['items'] = [];
      let cursor: string | undefined;
      do {
        const query = { ...(filters as object), limit: String(LIMITS.pageRows), cursor } as typeof filters;
        const page = (await api.call(name, { query })) as Page;
        all.push(...page.items);
        cursor = page.next_cursor ?? undefined;
      } while (cursor !== undefined);
      return all;
    },
    stream(name, { body, ...request } = {}) {
      const { method, path, headers } = requestOf(name, request);
      return client.stream(method, path, { body, headers });
    },
    async upload(name, request) {
      const response = await api.stream(name, request);
      const value = parseValue(new Uint8Array(await response.arrayBuffer()));
      return answerOf(name, { status: response.status, value });
    },
  };
  return api;
}
