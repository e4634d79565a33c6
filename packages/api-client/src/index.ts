export {
  type ApiClient,
  type ApiClientOptions,
  type ApiClientResponse,
  createApiClient,
  NoAnswer,
  RefusedRequest,
} from './api-client.ts';
export { CutOffResponse } from './http/errors.ts';
export type { NetworkOptions } from './http/exchange.ts';
export { sendHttpRequest } from './http/send.ts';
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
