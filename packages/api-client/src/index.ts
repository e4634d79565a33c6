export { type ApiAnswer, type ApiClient, type ApiClientOptions, createApiClient } from './api-client.ts';
export type { Answer, Body, Item, OperationOf, Params, Query, Request } from './operations.ts';
export { type Api, createApi } from './typed-client.ts';
