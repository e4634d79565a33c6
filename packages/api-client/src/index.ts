export {
  type ApiClient,
  type ApiClientOptions,
  type ApiClientResponse,
  createApiClient,
  NoAnswer,
  RefusedRequest,
} from './api-client.ts';
export type {
  OperationBody,
  OperationByName,
  OperationParams,
  OperationQuery,
  OperationRequest,
  OperationResponse,
  ResponseItem,
} from './operations.ts';
export { ETAG_PATHS, FORCEABLE, REVIEWABLE } from './traits.generated.ts';
export { type Api, createApi, ProposalCreated, type ReviewMode } from './typed-client.ts';
