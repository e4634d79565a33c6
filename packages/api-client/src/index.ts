export {
  type ApiAnswer,
  type ApiClient,
  type ApiClientOptions,
  createApiClient,
  NoAnswer,
  RefusedRequest,
} from './api-client.ts';
export type { Answer, Body, Item, OperationOf, Params, Query, Request } from './operations.ts';
export { ETAG_PATHS, FORCEABLE, REVIEWABLE } from './traits.generated.ts';
export { type Api, createApi, ProposalCreated, type ReviewMode } from './typed-client.ts';
