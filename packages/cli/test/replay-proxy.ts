import { once } from 'node:events';
import http from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';

type RecordedResponse = { status: number; headers: http.IncomingHttpHeaders; body: string };
export type ReplayProxy = AsyncDisposable & {
  url: string;
  clear(): void;
  /** Leaves these top-level fields out of the responses from now on. */
  omit(fields: readonly string[]): void;
};

function withoutField(json: string, field: string): string {
  return json.includes(`"${field}":`) ? JSON.stringify({ ...JSON.parse(json), [field]: undefined }) : json;
}

/**
 * Starts a proxy that forwards each request once and then repeats the response, so that several runs of one command
 * get the same IDs, times and tokens.
 */
export async function startReplayProxy(target: string): Promise<ReplayProxy> {
  const recorded = new Map<string, RecordedResponse>();
  let omitted: readonly string[] = [];
  async function forward(request: http.IncomingMessage): Promise<RecordedResponse> {
    const { method, url, headers } = request;
    const upstreamRequest = request.pipe(http.request(`${target}${url}`, { method, headers, agent: false }));
    const [response] = (await once(upstreamRequest, 'response')) as [http.IncomingMessage];
    return { status: response.statusCode ?? 500, headers: response.headers, body: await text(response) };
  }
  const server = http.createServer(async (request, response) => {
    const name = `${request.method} ${request.url}`;
    const recording = recorded.get(name) ?? (await forward(request));
    recorded.set(name, recording);
    const body = omitted.reduce(withoutField, recording.body);
    const { 'content-length': _, ...headers } = recording.headers;
    response.writeHead(recording.status, { ...headers, connection: 'close' }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    clear: () => recorded.clear(),
    omit(fields) {
      omitted = fields;
    },
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  };
}
