export {
  type ApiClient,
  type ApiClientOptions,
  type ApiClientResponse,
  createApiClient,
  NoAnswer,
  RefusedRequest,
} from './api-client.ts';
export type {
  ListResponseItem,
  OperationBody,
  OperationByName,
  OperationParams,
  OperationQuery,
  OperationRequest,
  OperationResponse,
} from './operations.ts';
export { ETAG_PATHS, FORCEABLE, REVIEWABLE } from './traits.generated.ts';
export {
  createTypedApiClient,
  ProposalCreated,
  type ProtectedWriteMode,
  type TypedApiClient,
} from './typed-client.ts';
