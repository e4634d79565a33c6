import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import type { ApiAnswer } from '@colonnade/embedded';
import { fromPlain } from '@colonnade/value';
import { stackForTests } from '../../../test/support/stack.ts';
import { tempDir } from '../../../test/support/temp.ts';
import { waitFor } from '../../../test/support/wait-for.ts';
import { fillBody } from '../src/openapi/build.ts';
import type { Step } from './examples.ts';
import { startOidcIssuer } from './oidc-issuer.ts';
import { plain, sendPlain } from './support.ts';

export type ExampleRunner = Awaited<ReturnType<typeof startExampleRunner>>;

type Way = {
  token?: string;
  query?: Record<string, string>;
  headers?: Record<string, string>;
  withoutIfMatch?: true;
};

/**
 * Starts all services and returns a runner for the operations' examples. Some examples need a merger or hook-runner.
 */
export async function startExampleRunner(storeEnv: Record<string, string> = {}) {
  await using owned = new AsyncDisposableStack();
  const roles = path.join(owned.use(await tempDir('examples')).path, 'roles.json');
  await writeFile(roles, '[{"group":"g","role":"viewer"}]');
  const issuer = owned.use(await startOidcIssuer('colonnade'));
  const env = { OIDC_ISSUER: issuer.url, OIDC_AUDIENCE: 'colonnade', OIDC_ROLES_FILE: roles, ...storeEnv };
  const stack = owned.use(await stackForTests({ env, exchangePort: 0 }));
  /** Values saved by earlier examples. */
  const kept = new Map<string, unknown>();

  const fill = (text: string) => text.replace(/\$(\w+)/gu, (_, name: string) => String(kept.get(name) ?? ''));
  const pathOf = (route: string, { example: { params = {} } }: Step) =>
    route.replace(/:(\w+)/gu, (_, name: string) => encodeURIComponent(fill(params[name] ?? '')));

  async function conditionOf(step: Step): Promise<Record<string, string>> {
    const { ifMatch } = step.operation;
    if (step.example.ifNoneMatch) return { 'if-none-match': '*' };
    if (ifMatch === undefined) return {};
    return {
      'if-match': (await stack.api.send('GET', pathOf(ifMatch, step))).headers.get('etag') ?? '"none"',
    };
  }

  async function send(step: Step, way: Way = {}): Promise<ApiAnswer> {
    const { method, path: route } = step.operation;
    const { text, body, bearer, query } = step.example;
    const fields = Object.entries({ ...query, ...way.query }).map(([name, one]): [string, string] => [
      name,
      fill(one),
    ]);
    const url = pathOf(route, step) + (fields.length === 0 ? '' : `?${new URLSearchParams(fields)}`);
    const token = bearer === undefined ? (way.token ?? stack.stack.secrets.adminToken) : fill(bearer);
    const condition = way.withoutIfMatch ? {} : await conditionOf(step);
    const headers = { authorization: `Bearer ${token}`, ...condition, ...way.headers };
    if (text === undefined)
      return await sendPlain(
        stack.api,
        method,
        url,
        body && fillBody(body, (name) => kept.get(name.slice(1))),
        headers,
      );
    const init = { method, body: text.body, headers: { ...headers, 'content-type': text.type } };
    const response = await fetch(new URL(url, stack.stack.api.url), init);
    return { status: response.status, headers: response.headers, value: fromPlain(await response.json()) };
  }

  /** Checks an example's response and saves the values that later examples need. */
  async function finish(step: Step, first: ApiAnswer): Promise<void> {
    const { name: route, status } = step.operation;
    const { refused, later, keep = {} } = step.example;
    let answer = first;
    const shows = (field: string) =>
      field.split('.').reduce<unknown>((at, key) => (at as Record<string, unknown>)?.[key], plain(answer));
    if (later)
      await waitFor(route, async () => {
        answer = await send(step);
        return answer.status === status && Object.values(keep).every(shows);
      });
    assert.equal(answer.status, refused ?? status, JSON.stringify(plain(answer)));
    for (const [name, field] of Object.entries(keep)) {
      assert.ok(['string', 'number'].includes(typeof shows(field)), `${field} of ${route}`);
      kept.set(name, shows(field));
    }
  }

  const moved = owned.move();
  return { stack, send, finish, [Symbol.asyncDispose]: () => moved.disposeAsync() };
}
