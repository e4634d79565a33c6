import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';

type Recorded = { status: number; headers: http.IncomingHttpHeaders; body: Buffer };
export type Replay = AsyncDisposable & { url: string; forget(): void };

/**
 * Starts a proxy that forwards each request once and then repeats the response, so that several runs of one command
 * get the same IDs, times and tokens.
 */
export async function startReplay(target: string): Promise<Replay> {
  const recorded = new Map<string, Recorded>();
  async function forward(request: http.IncomingMessage): Promise<Recorded> {
    const { method, url, headers } = request;
    const sent = request.pipe(http.request(`${target}${url}`, { method, headers, agent: false }));
    const [response] = (await once(sent, 'response')) as [http.IncomingMessage];
    return { status: response.statusCode ?? 500, headers: response.headers, body: await buffer(response) };
  }
  const server = http.createServer(async (request, response) => {
    const name = `${request.method} ${request.url}`;
    const answer = recorded.get(name) ?? (await forward(request));
    recorded.set(name, answer);
    response.writeHead(answer.status, { ...answer.headers, connection: 'close' }).end(answer.body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    forget: () => recorded.clear(),
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}
