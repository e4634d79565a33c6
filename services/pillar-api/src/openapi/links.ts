import { OPERATIONS, type Operation } from '@colonnade/contracts';
import { z } from 'zod';

type Link = { operationId: string; parameters: Record<string, string> };

const ALL_OPERATIONS: readonly Operation[] = OPERATIONS;

/** The name of an operation in generated clients, such as `getPillarsPid`. */
export function toOperationId({ method, path }: Operation): string {
  return `${method.toLowerCase()}${path.replace(/[^a-z]+(\w?)/giu, (_, letter: string) => letter.toUpperCase())}`;
}

/**
 * Builds the OpenAPI links from an operation's response to the operations on the returned record. Each link says where
 * to find the IDs and the If-Match value.
 */
export function buildLinks(source: Operation): Record<string, Link> {
  const record = findRecordPath(source);
  if (record === undefined) return {};
  const depth = record.path.split('/').length;
  const links = ALL_OPERATIONS.filter(
    ({ path }) =>
      `${stripParamNames(path)}/`.startsWith(`${stripParamNames(record.path)}/`) &&
      listPathParams(path).length === record.ids.length,
  ).map((target): Link => {
    const ids = listPathParams(target.path).map((name, index) => [`path.${name}`, record.ids[index]]);
    const takesEtag = target.ifMatch?.split('/').length === depth;
    const etag = takesEtag ? [['header.If-Match', '$response.header.ETag']] : [];
    return { operationId: toOperationId(target), parameters: Object.fromEntries([...ids, ...etag]) };
  });
  return Object.fromEntries(links.map((link) => [link.operationId, link]));
}

/** The path of the record that an operation creates or shows, and an expression for each id in that path. */
function findRecordPath({
  method,
  path,
  status,
  answer,
}: Operation): { path: string; ids: string[] } | undefined {
  const fields = answer instanceof z.ZodObject ? Object.keys(answer.shape) : [];
  if (!fields.includes('etag')) return undefined;
  const ids = listPathParams(path).map((name) => `$request.path.${name}`);
  if (stripParamNames(path).endsWith(':') && (method === 'GET' || status === 201)) return { path, ids };
  const id = ['pid', 'id'].find((name) => fields.includes(name));
  if (status !== 201 || id === undefined) return undefined;
  return { path: `${path}/:${id}`, ids: [...ids, `$response.body#/${id}`] };
}

const stripParamNames = (path: string) => path.replace(/:\w+/gu, ':');
const listPathParams = (path: string) => path.match(/(?<=:)\w+/gu) ?? [];
