export { type ApiAnswer, type ApiClient, type ApiClientOptions, createApiClient } from './api-client.ts';
export type { Answer, Body, Item, OperationOf, Params, Query, Request } from './operations.ts';
export { type Api, createApi, ProposalWaits, REVIEWABLE, type ReviewWay } from './typed-client.ts';
