// A minimal client, because `fetch` costs as much CPU time as the request that it sends.
import { Agent, request } from 'node:http';

export type Request = {
  /** The name of an operation, such as `POST /pillars/:pid/move`. */
  route: string;
  params?: Record<string, string>;
  query?: Record<string, string>;
  headers?: Record<string, string>;
  /** A list is sent as one record on each line. */
  body?: object | undefined;
};
// biome-ignore lint/suspicious/noExplicitAny: each caller reads a different response
export type Response = { status: number; body: any };

export function createHttpClient(url: string) {
  const agent = new Agent({ keepAlive: true });
  function send(token: string, { route, params = {}, query, headers, body }: Request): Promise<Response> {
    const [method, pattern = ''] = route.split(' ');
    const path = pattern.replace(/:(\w+)/gu, (_, name) => encodeURIComponent(String(params[name])));
    const allHeaders = {
      authorization: `Bearer ${token}`,
      'colonnade-reason': 'Testing',
      ...(body && { 'content-type': Array.isArray(body) ? 'application/x-ndjson' : 'application/json' }),
      ...headers,
    };
    return new Promise((resolve, reject) => {
      const options = { method, agent, headers: allHeaders };
      const outgoing = request(`${url}${path}?${new URLSearchParams(query)}`, options, (response) => {
        let text = '';
        response.setEncoding('utf8').on('error', reject);
        response.on('data', (chunk) => {
          text += chunk;
        });
        response.on('end', () => {
          const rows = text.split('\n').flatMap((line) => (line === '' ? [] : JSON.parse(line)));
          const isStream = response.headers['content-type']?.includes('ndjson');
          resolve({ status: Number(response.statusCode), body: isStream ? rows : (rows[0] ?? {}) });
        });
      });
      outgoing.on('error', reject).end(
        body &&
          [body]
            .flat()
            .map((row) => `${JSON.stringify(row)}\n`)
            .join(''),
      );
    });
  }
  return { send, [Symbol.dispose]: () => agent.destroy() };
}
