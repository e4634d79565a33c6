import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { ApiClientResponse } from '@colonnade/embedded';
import { startOidcIssuer } from '@colonnade/test-support/oidc/issuer';
import { sendPlain, toPlainBody } from '@colonnade/test-support/pillar-api/harness';
import { startTestStack } from '@colonnade/test-support/stack';
import { tempDir } from '@colonnade/test-support/temp';
import { waitFor } from '@colonnade/test-support/wait-for';
import { fromPlain } from '@colonnade/value';
import { fillPlaceholders } from '../src/openapi/build.ts';
import type { ExampleStep } from './examples.ts';

export type ExampleRunner = Awaited<ReturnType<typeof startExampleRunner>>;

type SendOptions = {
  token?: string;
  query?: Record<string, string>;
  headers?: Record<string, string>;
  withoutIfMatch?: true;
};

/**
 * Starts all services and returns a runner for the operations' examples. Some examples need a merger or hook-runner.
 */
export async function startExampleRunner(storeEnv: Record<string, string> = {}) {
  await using resources = new AsyncDisposableStack();
  const rolesFile = path.join(resources.use(await tempDir('examples')).path, 'roles.json');
  await writeFile(rolesFile, '[{"group":"g","role":"viewer"}]');
  const issuer = resources.use(await startOidcIssuer('colonnade'));
  const env = {
    OIDC_ISSUER: issuer.url,
    OIDC_AUDIENCE: 'colonnade',
    OIDC_ROLES_FILE: rolesFile,
    ...storeEnv,
  };
  const stack = resources.use(await startTestStack({ env, exchangePort: 0 }));
  /** Values saved by earlier examples. */
  const savedValues = new Map<string, unknown>();

  const interpolate = (text: string) =>
    text.replace(/\$(\w+)/gu, (_, name: string) => String(savedValues.get(name) ?? ''));
  const buildPath = (route: string, { example: { params = {} } }: ExampleStep) =>
    route.replace(/:(\w+)/gu, (_, name: string) => encodeURIComponent(interpolate(params[name] ?? '')));

  async function buildConditionHeaders(step: ExampleStep): Promise<Record<string, string>> {
    const { ifMatch } = step.operation;
    if (step.example.ifNoneMatch) return { 'if-none-match': '*' };
    if (ifMatch === undefined) return {};
    return {
      'if-match': (await stack.api.send('GET', buildPath(ifMatch, step))).headers.get('etag') ?? '"none"',
    };
  }

  async function send(step: ExampleStep, options: SendOptions = {}): Promise<ApiClientResponse> {
    const { method, path: route } = step.operation;
    const { text, body, bearer, query } = step.example;
    const fields = Object.entries({ ...query, ...options.query }).map(([name, value]): [string, string] => [
      name,
      interpolate(value),
    ]);
    const url = buildPath(route, step) + (fields.length === 0 ? '' : `?${new URLSearchParams(fields)}`);
    const token =
      bearer === undefined ? (options.token ?? stack.stack.secrets.adminToken) : interpolate(bearer);
    const condition = options.withoutIfMatch ? {} : await buildConditionHeaders(step);
    const headers = { authorization: `Bearer ${token}`, ...condition, ...options.headers };
    if (text === undefined)
      return await sendPlain(
        stack.api,
        method,
        url,
        body && fillPlaceholders(body, (name) => savedValues.get(name.slice(1))),
        headers,
      );
    const init = { method, body: text.body, headers: { ...headers, 'content-type': text.type } };
    const response = await fetch(new URL(url, stack.stack.api.url), init);
    return { status: response.status, headers: response.headers, value: fromPlain(await response.json()) };
  }

  /** Checks an example's response and saves the values that later examples need. */
  async function finish(step: ExampleStep, firstResponse: ApiClientResponse): Promise<void> {
    const { name: route, status } = step.operation;
    const { refused, later, keep = {} } = step.example;
    let response = firstResponse;
    const getField = (field: string) =>
      field
        .split('.')
        .reduce<unknown>((parent, key) => (parent as Record<string, unknown>)?.[key], toPlainBody(response));
    if (later)
      await waitFor(route, async () => {
        response = await send(step);
        return response.status === status && Object.values(keep).every(getField);
      });
    assert.equal(response.status, refused ?? status, JSON.stringify(toPlainBody(response)));
    for (const [name, field] of Object.entries(keep)) {
      assert.ok(['string', 'number'].includes(typeof getField(field)), `${field} of ${route}`);
      savedValues.set(name, getField(field));
    }
  }

  const movedResources = resources.move();
  return { stack, send, finish, [Symbol.asyncDispose]: () => movedResources.disposeAsync() };
}
