import type { Bus } from '@colonnade/bus';
import { remainingMs } from '@colonnade/contracts';

/**
 * Sends a request a second time if half of its budget passes without an answer, and takes whichever answer comes first.
 * NATS needs several seconds to notice a lost host, and the second request may reach another one meanwhile. Use it only
 * for requests that are safe to repeat.
 */
export function withHedgedRequests(bus: Pick<Bus, 'request'>): Pick<Bus, 'request'> {
  return {
    request(endpoint, message, call) {
      return new Promise((resolve, reject) => {
        const send = () => bus.request(endpoint, message, call);
        // Ignore a failure of the second request, because the first may still succeed.
        const timer = setTimeout(() => send().then(resolve, () => {}), remainingMs(call) / 2);
        send()
          .then(resolve, reject)
          .finally(() => clearTimeout(timer));
      });
    },
  };
}
