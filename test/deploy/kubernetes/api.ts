// A small client of the Kubernetes API, for the controllers that the tests supply themselves.
import { once } from 'node:events';
import { type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';

export type Labels = Readonly<Record<string, string>>;
export type Resource = {
  metadata: { name: string; namespace?: string; uid: string; labels?: Labels; annotations?: Labels };
};

export type KubeApi = Disposable & {
  /** @throws Error unless the API accepts the request */
  send(method: string, path: string, body?: object): Promise<void>;
  /** Returns a live copy of a collection, by UID. Calls `onChange` for one change at a time. */
  watch<T extends Resource>(
    path: string,
    onChange: (resource: T, type: 'ADDED' | 'MODIFIED' | 'DELETED') => Promise<unknown>,
  ): ReadonlyMap<string, T>;
};

/** Connects to the socket of `kubectl proxy`. */
export function connectToKubeApi(socketPath: string): KubeApi {
  const stopped = new AbortController();

  async function open(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const headers = { 'content-type': `application/${method === 'PATCH' ? 'merge-patch+' : ''}json` };
    const clientRequest = request({ socketPath, method, path, headers, agent: false });
    const [response] = await once(clientRequest.end(JSON.stringify(body)), 'response');
    if (response.statusCode >= 300) throw new Error(`${method} ${path}: ${await text(response)}`);
    return response;
  }

  function report(error: unknown): void {
    if (!stopped.signal.aborted) console.error(`a controller of the test cluster failed: ${error}`);
  }

  async function repeat(work: () => Promise<void>): Promise<void> {
    while (!stopped.signal.aborted) await Promise.all([work().catch(report), sleep(1000)]);
  }

  return {
    send: async (method, path, body) => void (await text(await open(method, path, body))),
    watch(path, onChange) {
      const resourcesByUid = new Map();
      void repeat(async () => {
        const events = await open('GET', `${path}?watch=1&resourceVersion=0&timeoutSeconds=86400`);
        // Each watch begins with all the objects that exist.
        resourcesByUid.clear();
        for await (const line of createInterface(events)) {
          const { type, object } = JSON.parse(line);
          if (type === 'ERROR') throw new Error(object.message);
          if (type === 'DELETED') resourcesByUid.delete(object.metadata.uid);
          else resourcesByUid.set(object.metadata.uid, object);
          await onChange(object, type).catch(report);
        }
      });
      return resourcesByUid;
    },
    [Symbol.dispose]: () => stopped.abort(),
  };
}
