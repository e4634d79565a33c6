import { ColonnadeError, LIMITS, type OperationName } from '@colonnade/contracts';
import { isMapping } from '@colonnade/value';
import {
  type ApiClientOptions,
  type ApiClientResponse,
  createApiClient,
  readResponse,
} from './api-client.ts';
import type { HttpResponse } from './http/send.ts';
import {
  type ListResponseItem,
  type OperationQuery,
  type OperationRequest,
  type OperationResponse,
  toHttpRequest,
} from './operations.ts';
import { REVIEWABLE } from './traits.generated.ts';

type StreamedRequest<Name extends OperationName> = Omit<OperationRequest<Name>, 'body'> & {
  body?: AsyncIterable<Uint8Array>;
};

/**
 * Calls pillar-api by operation name. Responses are typed but not validated, so that the client works with later
 * releases. Every method throws a ColonnadeError: the API's own, or `unavailable` if the server does not respond. A
 * write that becomes a proposal throws ProposalCreated.
 */
export type TypedApiClient = {
  call<Name extends OperationName>(
    name: Name,
    request?: OperationRequest<Name>,
  ): Promise<OperationResponse<Name>>;
  /** Like `call`, but also returns the raw JSON, because parsing rounds long numbers. */
  callWithJson<Name extends OperationName>(
    name: Name,
    request?: OperationRequest<Name>,
  ): Promise<{ response: OperationResponse<Name>; json: string }>;
  /** Like `call`, but returns undefined for a status of 400 or higher. */
  tryCall<Name extends OperationName>(
    name: Name,
    request?: OperationRequest<Name>,
  ): Promise<OperationResponse<Name> | undefined>;
  /** Reads all pages of a list. */
  readAll<Name extends OperationName & `GET ${string}`>(
    name: Name,
    query: OperationQuery<Name>,
  ): Promise<ListResponseItem<Name>[]>;
  /** Calls an operation whose response is streamed. */
  stream<Name extends OperationName>(name: Name, request?: StreamedRequest<Name>): Promise<HttpResponse>;
  /** Calls an operation whose request body is streamed. */
  upload<Name extends OperationName>(
    name: Name,
    request: StreamedRequest<Name>,
  ): Promise<OperationResponse<Name>>;
};

/** Thrown when a write becomes a proposal instead of being applied. */
export class ProposalCreated extends Error {
  readonly proposal: OperationResponse<'GET /proposals/:id'>;

  constructor(proposal: OperationResponse<'GET /proposals/:id'>) {
    super(`proposal ${proposal.id} is waiting for approval`);
    this.proposal = proposal;
  }
}

/** How a client handles writes that a protection would block. `git` proposes a secret for a repository's files. */
export type ProtectedWriteMode = keyof typeof REVIEW_QUERIES;

const REVIEW_QUERIES = {
  propose: { propose: 'true' },
  git: { propose: 'git' },
  emergency: { emergency: 'true' },
};

/** @param baseUrl the URL of pillar-api; its path, if any, is prepended to every route */
export function createTypedApiClient(
  baseUrl: string,
  token: string,
  options: ApiClientOptions & { review?: ProtectedWriteMode } = {},
): TypedApiClient {
  const client = createApiClient(baseUrl, token, options);
  const buildRequest = <Name extends OperationName>(name: Name, request: OperationRequest<Name> = {}) => {
    const reviewQuery =
      options.review !== undefined && REVIEWABLE.has(name) ? REVIEW_QUERIES[options.review] : {};
    return toHttpRequest(name, {
      ...request,
      query: { ...(request.query as object), ...reviewQuery } as OperationQuery<Name>,
    });
  };
  const unwrapResponse = <Name extends OperationName>(
    name: Name,
    { status, value }: Pick<ApiClientResponse, 'status' | 'value'>,
  ) => {
    if (status === 202 && REVIEWABLE.has(name))
      throw new ProposalCreated(value as ProposalCreated['proposal']);
    if (status !== 200 || isMapping(value)) return value as OperationResponse<Name>;
    throw new ColonnadeError('internal', `${new URL(baseUrl).origin} does not answer as pillar-api does`);
  };
  const api: TypedApiClient = {
    async call(name, request) {
      const { method, path, body, headers } = buildRequest(name, request);
      return unwrapResponse(name, await client.call(method, path, body, headers));
    },
    async callWithJson(name, request) {
      const { method, path, body, headers } = buildRequest(name, request);
      const response = await client.call(method, path, body, headers);
      return { response: unwrapResponse(name, response), json: new TextDecoder().decode(response.bytes) };
    },
    async tryCall(name, request) {
      const { method, path, body, headers } = buildRequest(name, request);
      const response = await client.send(method, path, body, headers);
      return response.status < 400 ? unwrapResponse(name, response) : undefined;
    },
    async readAll(name, filters) {
      type Page = { items: ListResponseItem<typeof name>[]; next_cursor?: string | null };
      const items: Page['items'] = [];
      let cursor: string | undefined;
      do {
        const query = { ...(filters as object), limit: String(LIMITS.pageRows), cursor } as typeof filters;
        const page = (await api.call(name, { query })) as Page;
        items.push(...page.items);
        cursor = page.next_cursor ?? undefined;
      } while (cursor !== undefined);
      return items;
    },
    stream(name, { body, ...request } = {}) {
      const { method, path, headers } = buildRequest(name, request);
      return client.stream(method, path, { body, headers });
    },
    async upload(name, request) {
      return unwrapResponse(name, await readResponse(new URL(baseUrl), await api.stream(name, request)));
    },
  };
  return api;
}
