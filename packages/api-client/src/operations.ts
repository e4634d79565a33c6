// Typed calls for the operations of pillar-api. This file also runs in the browser, so it may import only types from
// contracts.
import type { OPERATIONS, OperationName } from '@colonnade/contracts';
import { isMapping, type Value } from '@colonnade/value/json';
import type { z } from 'zod';

export type OperationByName<Name extends OperationName> = OperationMap[Name];
type OperationMap = { [O in (typeof OPERATIONS)[number] as O['name']]: O };

export type OperationParams<Name extends OperationName> = z.output<OperationMap[Name]['params']>;
export type OperationQuery<Name extends OperationName> = z.input<OperationMap[Name]['query']>;
export type OperationBody<Name extends OperationName> = z.input<OperationMap[Name]['body']>;
/** A response exactly as it was sent: integers are bigints, and keys keep their order. */
export type OperationResponse<Name extends OperationName> = z.input<OperationMap[Name]['answer']>;
/** One item of a list response. */
export type ListResponseItem<Name extends OperationName> =
  OperationResponse<Name> extends { items: (infer Item)[] } ? Item : never;

/** Undefined query and body fields are not sent. */
export type OperationRequest<Name extends OperationName> = {
  params?: OperationParams<Name>;
  query?: OperationQuery<Name>;
  body?: OperationBody<Name>;
  headers?: Record<string, string>;
};

export type HttpRequest = {
  method: string;
  /** The path, including the query string. */
  path: string;
  body: Value | undefined;
  headers: Record<string, string>;
};

/**
 * Builds the HTTP request for an operation.
 * @throws Error if a path parameter is missing
 */
export function toHttpRequest<Name extends OperationName>(
  name: Name,
  request: OperationRequest<Name> = {},
): HttpRequest {
  const [method = '', route = ''] = name.split(' ');
  const params = (request.params ?? {}) as Record<string, string>;
  const path = route.replace(/:(\w+)/gu, (_, param: string) => {
    if (params[param] === undefined) throw new Error(`${name} needs the parameter ${param}`);
    return encodeURIComponent(params[param]);
  });
  const query = String(
    new URLSearchParams(withoutUndefined((request.query ?? {}) as Record<string, string>)),
  );
  const body = request.body as Value | undefined;
  return {
    method,
    path: query === '' ? path : `${path}?${query}`,
    body: isMapping(body) ? withoutUndefined(body) : body,
    headers: request.headers ?? {},
  };
}

/**
 * Drops undefined fields. If there are none, returns the same object, because copying it would reorder numeric keys.
 */
function withoutUndefined<T>(fields: Record<string, T>): Record<string, T> {
  if (!Object.values<T | undefined>(fields).includes(undefined)) return fields;
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));
}
